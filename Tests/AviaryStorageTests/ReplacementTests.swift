import AviaryWire
import TestSupport
import Testing

@testable import AviaryCore
@testable import AviarySimulation
@testable import AviaryStorage

/// A snapshot from a leader in the place of everything.
@Suite(.unit)
struct ReplacementTests {
    @Test(arguments: [5, 20, 40])
    func `H.3, ZOOKEEPER-2846: a received snapshot replaces all data, whether older or newer`(
        zxid: Int
    ) throws {
        var member = try MemberDirectory(seed: 1, preallocating: 4096)
        try member.append(10)
        try member.snapshot()
        try member.append(10)
        let received = RandomHistory(seed: 2, count: zxid)
        try member.log.replace(with: received.tree.snapshot, in: &member.store)
        let name = FileNames.snapshot(Zxid(Int64(zxid)))
        #expect(member.directory.namesInUse == [name])
        let last = member.log.lastZxid
        #expect(last == Zxid(Int64(zxid)))
        member.history = RandomHistory(seed: 3, after: received.entries)
        #expect(try member.holds(zxid))
        try member.append(3)
        #expect(try member.holds(zxid + 3))
        let notes = try member.directory.recover().recovery.notes
        #expect(notes == [])
    }

    @Test func `a received snapshot also replaces unflushed entries`() throws {
        var member = try MemberDirectory(seed: 1)
        member.history.extend(by: 9)
        member.log.append(member.history.entries)
        let received = RandomHistory(seed: 2, count: 4)
        try member.log.replace(with: received.tree.snapshot, in: &member.store)
        member.history = RandomHistory(seed: 3, after: received.entries)
        try member.append(1)
        #expect(member.directory.namesInUse == ["log.5", "snapshot.4"])
        #expect(try member.holds(5))
    }

    @Test(arguments: [SnapshotCompression.gz, .snappy])
    func `a received snapshot can be stored compressed`(compression: SnapshotCompression) throws {
        let directory = try TemporaryDirectory()
        var store = SnapshotStore(
            files: try directory.files(), logFiles: try directory.files(),
            compression: compression)
        var log = try directory.log(after: .zero)
        let received = RandomHistory(seed: 2, count: 40)
        try log.replace(with: received.tree.snapshot, in: &store)
        #expect(directory.names == ["snapshot.28\(compression.suffix)"])
        #expect(try same(directory.recover().tree.snapshot, received.tree.snapshot))
    }

    /// A sync after each of the 100 pieces would take more operations than the disk allows.
    @Test func `a received snapshot is synced rarely, and survives a crash once it is installed`()
        throws
    {
        var tree = DataTree(hashSeed: 1, extendedTypes: true)
        for number in 0..<100 {
            tree.load(
                path: Array("/n\(number)".utf8), data: [UInt8](repeating: 7, count: 66_000),
                acl: ACL.openToAll, stat: StatPersisted())
        }
        tree.finishLoading(zxid: Zxid(7))
        let disk = SimulatedDisk()
        var store = SnapshotStore(
            files: SimulatedFiles(disk: disk), logFiles: SimulatedFiles(disk: disk))
        var log = TransactionLog(
            files: SimulatedFiles(disk: disk), preallocateBytes: 0, sizeLimitBytes: 0,
            lastZxid: .zero)
        var reports = 0
        disk.operationsLeft = 150
        try log.replace(with: tree.snapshot, in: &store) { _ in reports += 1 }
        #expect(reports == 100)
        var random = SeededRandom(seed: 1)
        disk.crash(&random)
        var files = SimulatedFiles(disk: disk)
        var logFiles = SimulatedFiles(disk: disk)
        let recovered = try Recovered(&files, &logFiles)
        #expect(same(recovered.tree.snapshot, tree.snapshot))
    }

    /// The tree that Apache's leader sends may be ahead of its zxid, so its digest would be wrong.
    @Test
    func `replaying a log over a fuzzy received snapshot reports no digest mismatch`() throws {
        let history = RandomHistory(seed: 4, count: 60)
        var ahead = RandomHistory.tree(after: history.entries[..<50])
        ahead.finishLoading(zxid: Zxid(40))
        let directory = try TemporaryDirectory()
        var store = try directory.store()
        var log = try directory.log(after: .zero)
        try log.replace(with: ahead.snapshot, in: &store)
        log.append(history.entries[40...])
        try log.flush()
        let recovered = try directory.recover()
        #expect(same(recovered.tree.snapshot, history.tree.snapshot))
        let hasMismatch = recovered.hasMismatch
        #expect(!hasMismatch)
        let floor = recovered.recovery.floor
        #expect(
            floor == RandomHistory.tree(after: history.entries[..<50]).snapshot.newestVisibleZxid)
    }

    @Test func `digests are compared once a received tree has matched one`() throws {
        let history = RandomHistory(seed: 4, count: 50)
        let other = RandomHistory(seed: 5, count: 60)
        let directory = try TemporaryDirectory()
        var store = try directory.store()
        var log = try directory.log(after: .zero)
        try log.replace(
            with: RandomHistory.tree(after: history.entries[..<40]).snapshot, in: &store)
        log.append(history.entries[40...] + other.entries[50...])
        try log.flush()
        let hasMismatch = try directory.recover().hasMismatch
        #expect(hasMismatch)
    }

    /// A directory as a crash of version 0.1.0 left it once the marker was durable.
    private func interrupted(in directory: TemporaryDirectory) throws -> RandomHistory {
        var member = try MemberDirectory(seed: 5)
        try member.append(30)
        for name in member.directory.names { directory[name] = member.directory[name] }
        let received = RandomHistory(seed: 6, count: 12)
        let other = try TemporaryDirectory()
        var store = try other.store()
        try store.write(received.tree.snapshot)
        directory["tmp.snapshot.c"] = other["snapshot.c"]
        directory["replacement"] = Array("snapshot.c".utf8)
        return received
    }

    @Test func `H.3: a replacement that version 0.1.0 began is completed at the next start`() throws
    {
        let directory = try TemporaryDirectory()
        let received = try interrupted(in: directory)
        let recovered = try directory.recover()
        #expect(same(recovered.tree.snapshot, received.tree.snapshot))
        #expect(directory.names == ["snapshot.c"])
        let notes = recovered.recovery.notes
        #expect(notes.contains { $0.contains("snapshot.c") })
        #expect(try directory.recover().recovery.notes == [])
    }

    @Test func `H.3: without the marker the unfinished snapshot is dropped`() throws {
        let directory = try TemporaryDirectory()
        _ = try interrupted(in: directory)
        directory["replacement"] = nil
        directory["tmp.replacement"] = Array("snap".utf8)
        let last = try directory.recover().tree.lastProcessedZxid
        #expect(last == Zxid(30))
        #expect(directory.names == ["log.1", "snapshot.0"])
    }

    @Test func `a stale replacement marker does not affect newer logs`() throws {
        let directory = try TemporaryDirectory()
        let received = RandomHistory(seed: 6, count: 12)
        var store = try directory.store()
        try store.write(received.tree.snapshot)
        let history = RandomHistory(seed: 7, after: received.entries)
        var log = try directory.log(after: Zxid(12))
        var longer = RandomHistory(seed: 7, after: history.entries)
        longer.extend(by: 5)
        log.append(longer.entries[12...])
        try log.flush()
        directory["replacement"] = Array("snapshot.c".utf8)
        #expect(try same(directory.recover().tree.snapshot, longer.tree.snapshot))
        #expect(directory.names == ["log.d", "snapshot.c"])
    }

    @Test
    func `a replacement marker without a valid snapshot is refused, and removes nothing`() throws {
        for damage in 0..<3 {
            let directory = try TemporaryDirectory()
            _ = try interrupted(in: directory)
            switch damage {
            case 0: directory["tmp.snapshot.c"]?[60] ^= 1
            case 1: directory["tmp.snapshot.c"] = nil
            default: directory["replacement"] = Array("snap".utf8)
            }
            let names = directory.names
            #expect(refusal(of: directory)?.message.contains("/replacement ") == true)
            #expect(directory.names == names)
        }
    }

    @Test func `a dry run refuses an interrupted replacement and removes no file`() throws {
        let directory = try TemporaryDirectory()
        _ = try interrupted(in: directory)
        let names = directory.names
        var recovery = Recovery(Recovery.Settings(hashSeed: 42))
        #expect {
            let files = try directory.files()
            _ = try recovery.dryRun(snapshots: files, logs: try directory.files())
        } throws: { error in
            (error as? StorageError)?.file == "replacement"
        }
        #expect(directory.names == names)
    }

    @Test func `a replacement that failed at any point succeeds when retried`() throws {
        let disk = SimulatedDisk()
        let history = RandomHistory(seed: 1, count: 20)
        let received = RandomHistory(seed: 6, count: 12)
        for operations in 0..<60 {
            var store = SnapshotStore(
                files: SimulatedFiles(disk: disk), logFiles: SimulatedFiles(disk: disk))
            try store.write(RandomHistory.tree(after: []).snapshot)
            var log = TransactionLog(
                files: SimulatedFiles(disk: disk), preallocateBytes: 0, sizeLimitBytes: 0,
                lastZxid: .zero)
            log.append(history.entries)
            try log.flush()
            disk.operationsLeft = operations
            do throws(StorageError) {
                try log.replace(with: received.tree.snapshot, in: &store)
            } catch {
                #expect(error.message.hasPrefix(SimulatedDisk.crash.message))
            }
            disk.operationsLeft = nil
            try log.replace(with: received.tree.snapshot, in: &store)
            let names = disk.sizes.keys.filter { !$0.hasPrefix("replaced.") }
            #expect(names == ["snapshot.c"])
            var files = SimulatedFiles(disk: disk)
            try files.remove("snapshot.c")
        }
    }
}
