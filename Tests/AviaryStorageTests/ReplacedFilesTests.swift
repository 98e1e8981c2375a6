import AviaryWire
import TestSupport
import Testing

@testable import AviaryCore
@testable import AviarySimulation
@testable import AviaryStorage

/// What a leader's history has taken the place of.
@Suite(.unit)
struct ReplacedFilesTests {
    private func replaced(_ directory: TemporaryDirectory) -> [String] {
        directory.names.filter { $0.hasPrefix("replaced.") }
    }

    private func zxids(_ names: [String], in directory: TemporaryDirectory) throws -> [Int64] {
        let files = try directory.files()
        var cursor = try LogCursor(files, names: names)
        var found: [Int64] = []
        while let record = try cursor.next(files) {
            found.append(record.entry.header.zxid.rawValue)
        }
        return found
    }

    @Test func `files replaced by a snapshot stay readable at the reported path`() throws {
        var member = try MemberDirectory(seed: 1, preallocating: 4096)
        try member.append(10)
        try member.snapshot()
        try member.append(4)
        let tree = RandomHistory.tree(after: member.history.entries[..<10]).snapshot
        let received = RandomHistory(seed: 2, count: 3).tree.snapshot
        let kept = try member.log.replace(with: received, in: &member.store)
        let directory = member.directory
        let path = try directory.files().directory
        #expect(kept?.pattern == "\(path)/replaced.1.*")
        #expect(kept?.inspection == "aviary log \(path)/replaced.1.log.*")
        let logs = ["replaced.1.log.1", "replaced.1.log.b"]
        #expect(replaced(directory) == logs + ["replaced.1.snapshot.0", "replaced.1.snapshot.a"])
        #expect(logs.allSatisfy(LogFile.isLog))
        #expect(try zxids(logs, in: directory) == Array(1...14))
        var recovery = Recovery(Recovery.Settings(hashSeed: 42))
        let loaded = try recovery.loadSnapshot(
            named: "replaced.1.snapshot.a", in: directory.files())
        #expect(loaded.digest == tree.digest)
        // None of it counts.
        #expect(try same(directory.recover().tree.snapshot, received))
        var checks: [LogCheck] = []
        try LogCheck.checkLogs(in: directory.files(), names: logs) { checks.append($0) }
        #expect(checks.map(\.count) == [10, 4])
        #expect(checks.allSatisfy { $0.findings.isEmpty })
        let all = try LogFile.names(in: directory.files())
        #expect(all.isEmpty)
    }

    @Test func `truncated entries are kept as separate, readable logs`() throws {
        var member = try MemberDirectory(seed: 1, preallocating: 4096)
        for _ in 0..<2 {
            try member.append(10)
            try member.snapshot()
        }
        try member.append(4)
        let kept = try member.log.truncate(after: Zxid(7), in: &member.store)
        let logs = ["replaced.1.log.15", "replaced.1.log.8", "replaced.1.log.b"]
        #expect(
            replaced(member.directory)
                == logs + ["replaced.1.snapshot.14", "replaced.1.snapshot.a"])
        #expect(kept?.inspection.hasSuffix("replaced.1.log.*") == true)
        #expect(try zxids(logs, in: member.directory) == Array(8...24))
        #expect(try member.holds(7))
    }

    @Test func `a truncation that removes no entry keeps no replaced files`() throws {
        var member = try MemberDirectory(seed: 1, preallocating: 4096)
        try member.append(3)
        let kept = try member.log.truncate(after: Zxid(3), in: &member.store)
        #expect(kept == nil)
        #expect(replaced(member.directory) == [])
    }

    @Test func `a damaged tail is still truncated, and kept in full`() throws {
        var member = try MemberDirectory(seed: 1)
        try member.append(9)
        let log = try #require(member.directory["log.1"])
        let size = member.history.entries[..<5].reduce(16) { $0 + $1.payload.count + 13 }
        member.directory["log.1"]?[size + 20] ^= 1
        try member.log.roll()
        try member.truncate(after: Zxid(5))
        #expect(try member.holds(5))
        let kept = try #require(member.directory["replaced.1.log.6"])
        #expect(kept.count == log.count - size + 16)
    }

    @Test func `at most two sets of replaced files are kept, each until its second purge`() throws {
        var member = try MemberDirectory(seed: 1)
        func numbers(_ directory: TemporaryDirectory) -> Set<Int> {
            Set(directory.names.compactMap { ReplacedFiles.parse($0)?.number })
        }
        for round in 1...4 {
            try member.append(2)
            try member.truncate(after: Zxid(1))
            member.history = RandomHistory(
                seed: UInt64(round), after: Array(member.history.entries.prefix(1)))
            #expect(numbers(member.directory) == Set([round - 1, round]).subtracting([0]))
        }
        try member.store.purge(keeping: 3)
        #expect(numbers(member.directory) == [3, 4])
        try member.append(2)
        try member.truncate(after: Zxid(1))
        // After a start, too.
        member.store = try member.directory.store()
        try member.store.purge(keeping: 3)
        #expect(numbers(member.directory) == [5])
        try member.store.purge(keeping: 3)
        #expect(numbers(member.directory) == [])
    }

    @Test func `repeated snapshots from a leader do not evict the first replaced files`()
        throws
    {
        var member = try MemberDirectory(seed: 1)
        try member.append(5)
        for count in 6..<12 {
            let received = RandomHistory(seed: 2, count: count).tree.snapshot
            try member.log.replace(with: received, in: &member.store)
        }
        #expect(member.directory.namesInUse == ["snapshot.b"])
        #expect(replaced(member.directory) == ["replaced.1.log.1", "replaced.1.snapshot.0"])
    }

    @Test func `replacing an empty tree keeps no replaced files`() throws {
        var member = try MemberDirectory(seed: 1)
        let received = RandomHistory(seed: 2, count: 3).tree.snapshot
        let kept = try member.log.replace(with: received, in: &member.store)
        #expect(kept == nil)
        #expect(member.directory.names == ["snapshot.3"])
    }

    @Test func `replaced logs and snapshots stay in their own directories`() throws {
        let data = try TemporaryDirectory()
        let logs = try TemporaryDirectory()
        var store = SnapshotStore(files: try data.files(), logFiles: try logs.files())
        var log = try logs.log(after: .zero)
        let history = RandomHistory(seed: 1, count: 5)
        try store.write(RandomHistory.tree(after: []).snapshot)
        log.append(history.entries)
        try log.flush()
        let kept = try log.replace(
            with: RandomHistory(seed: 2, count: 9).tree.snapshot, in: &store)
        #expect(replaced(data) == ["replaced.1.snapshot.0"])
        #expect(replaced(logs) == ["replaced.1.log.1"])
        let path = try logs.files().directory
        #expect(kept?.inspection == "aviary log \(path)/replaced.1.log.*")
        for _ in 0..<2 { try store.purge(keeping: 3) }
        #expect(replaced(data) + replaced(logs) == [])
    }

    @Test func `replaced files are deleted if a leader's snapshot needs their space`() throws {
        let disk = SimulatedDisk()
        var store = SnapshotStore(
            files: SimulatedFiles(disk: disk), logFiles: SimulatedFiles(disk: disk))
        try store.write(RandomHistory.tree(after: []).snapshot)
        var log = TransactionLog(
            files: SimulatedFiles(disk: disk), preallocateBytes: 0, sizeLimitBytes: 0,
            lastZxid: .zero)
        log.append(RandomHistory(seed: 1, count: 300).entries)
        let received = RandomHistory(seed: 2, count: 40)
        try log.replace(with: received.tree.snapshot, in: &store)
        var history = RandomHistory(seed: 3, after: received.entries)
        history.extend(by: 5)
        log.append(history.entries[40...])
        try log.flush()
        disk.capacityBytes = disk.sizes.values.reduce(0, +)
        let last = RandomHistory(seed: 4, count: 50)
        try log.replace(with: last.tree.snapshot, in: &store)
        let names = disk.sizes.keys.sorted()
        #expect(names == ["replaced.2.log.29", "replaced.2.snapshot.28", "snapshot.32"])
    }
}
