import AviaryWire
import TestSupport
import Testing

@testable import AviaryCore
@testable import AviarySimulation
@testable import AviaryStorage

/// Disks that do less than they should, with directories on which Apache's server starts.
@Suite(.unit)
struct OddDiskTests {
    /// A server's directory in memory, as a kill leaves it.
    private struct Sample: ~Copyable {
        let disk = SimulatedDisk()
        let history: RandomHistory

        /// With snapshots before the first entry and after the tenth.
        init(count: Int, preallocating bytes: Int = 4096) throws {
            history = RandomHistory(seed: 1, count: count)
            var store = SnapshotStore(
                files: SimulatedFiles(disk: disk), logFiles: SimulatedFiles(disk: disk))
            var log = TransactionLog(
                files: SimulatedFiles(disk: disk), preallocateBytes: bytes, sizeLimitBytes: 0,
                lastZxid: .zero)
            for end in [0, 10] {
                try store.write(RandomHistory.tree(after: history.entries[..<end]).snapshot)
            }
            log.append(history.entries)
            try log.flush()
        }

        func recover() throws(StorageError) -> Recovered {
            var files = SimulatedFiles(disk: disk)
            var logFiles = SimulatedFiles(disk: disk)
            return try Recovered(&files, &logFiles)
        }
    }

    // MARK: Another user's files

    @Test func `another user's preallocated log is recovered without being trimmed`() throws {
        let sample = try Sample(count: 12)
        sample.disk.foreign = ["log.1"]
        let size = sample.disk.sizes["log.1"]
        for _ in 0..<2 {
            let recovered = try sample.recover()
            #expect(same(recovered.tree.snapshot, sample.history.tree.snapshot))
            let notes = recovered.recovery.notes
            #expect(notes.count == 1 && notes[0].contains("log.1"))
            #expect(sample.disk.sizes["log.1"] == size)
        }
        // What follows goes into another.
        var history = RandomHistory(seed: 2, after: sample.history.entries)
        history.extend(by: 2)
        var log = TransactionLog(
            files: SimulatedFiles(disk: sample.disk), preallocateBytes: 0, sizeLimitBytes: 0,
            lastZxid: Zxid(12))
        log.append(history.entries[12...])
        try log.flush()
        let recovered = try sample.recover()
        #expect(same(recovered.tree.snapshot, history.tree.snapshot))
    }

    @Test func `another user's torn log is refused only if its terminator needs repair`()
        throws
    {
        let sample = try Sample(count: 12, preallocating: 0)
        var files = SimulatedFiles(disk: sample.disk)
        let size = try #require(sample.disk.sizes["log.1"])
        try files.truncate("log.1", to: size - 1)
        sample.disk.foreign = ["log.1"]
        let error = refusal { () throws(StorageError) in _ = try sample.recover() }
        #expect(error?.message == "log.1 is another user's")
        sample.disk.foreign = []
        try files.truncate("log.1", to: size - 2)
        sample.disk.foreign = ["log.1"]
        let recovered = try sample.recover()
        #expect(recovered.tree.lastProcessedZxid == Zxid(11))
    }

    // MARK: Bad sectors

    @Test func `an unreadable snapshot is skipped`() throws {
        let sample = try Sample(count: 12)
        sample.disk.unreadable = ["snapshot.a"]
        let recovered = try sample.recover()
        #expect(same(recovered.tree.snapshot, sample.history.tree.snapshot))
        #expect(
            recovered.recovery.notes == [
                "skipped a snapshot: snapshot.a is on a bad sector"
            ])
        // It does not keep old files from being purged either.
        var store = SnapshotStore(
            files: SimulatedFiles(disk: sample.disk), logFiles: SimulatedFiles(disk: sample.disk))
        try store.write(sample.history.tree.snapshot)
        try store.purge(keeping: 1)
        let snapshots = sample.disk.sizes.keys.filter { $0.hasPrefix("snapshot.") }
        #expect(snapshots == ["snapshot.c"])
    }

    @Test(arguments: [false, true])
    func `recovery fails if skipping an unusable snapshot would lose transactions`(
        isDamaged: Bool
    ) throws {
        let sample = try Sample(count: 12)
        let later = RandomHistory(seed: 1, count: 20).tree.snapshot
        var store = SnapshotStore(
            files: SimulatedFiles(disk: sample.disk), logFiles: SimulatedFiles(disk: sample.disk))
        try store.write(later)
        if isDamaged {
            var files = SimulatedFiles(disk: sample.disk)
            try files.truncate("snapshot.14", to: 100)
        } else {
            sample.disk.unreadable = ["snapshot.14"]
        }
        let error = refusal { () throws(StorageError) in _ = try sample.recover() }
        #expect(error?.code == .missing)
        #expect(error?.message.contains("lead only to 0xc") == true)
    }

    @Test func `if no snapshot is readable, the disk's error is reported`() throws {
        let sample = try Sample(count: 12)
        sample.disk.unreadable = ["snapshot.a", "snapshot.0"]
        let error = refusal { () throws(StorageError) in _ = try sample.recover() }
        #expect(error?.message == "snapshot.a is on a bad sector")
    }

    // MARK: What a killed server did not sync

    @Test func `unsynced entries that recovery has read survive a later power failure`() throws {
        for seed in 1...20 as ClosedRange<UInt64> {
            let sample = try Sample(count: 12, preallocating: 0)
            // A write that went well, and a kill before the sync.
            var log = TransactionLog(
                files: SimulatedFiles(disk: sample.disk), preallocateBytes: 0, sizeLimitBytes: 0,
                lastZxid: Zxid(12))
            var history = RandomHistory(seed: 2, after: sample.history.entries)
            history.extend(by: 3)
            log.append(history.entries[12...])
            // The header takes four: create, write, sync, and the directory's sync.
            sample.disk.operationsLeft = 5
            #expect(throws: SimulatedDisk.crash) { try log.flush() }
            sample.disk.operationsLeft = nil
            let found = try sample.recover().tree.snapshot
            #expect(same(found, history.tree.snapshot))
            var random = SeededRandom(seed: seed)
            sample.disk.crash(&random)
            let after = try sample.recover().tree.snapshot
            #expect(same(after, found))
        }
    }

    @Test func `recovery syncs a log before it trims the padding`() throws {
        let padded = 1 << 16
        var trims = 0
        for operations in 0..<8 {
            let sample = try Sample(count: 12, preallocating: 0)
            var log = TransactionLog(
                files: SimulatedFiles(disk: sample.disk), preallocateBytes: padded,
                sizeLimitBytes: 0, lastZxid: Zxid(12))
            var history = RandomHistory(seed: 2, after: sample.history.entries)
            history.extend(by: 3)
            log.append(history.entries[12..<13])
            try log.flush()
            log.append(history.entries[13...])
            // A kill between the write and its sync, and a power failure during recovery.
            sample.disk.operationsLeft = 1
            #expect(throws: SimulatedDisk.crash) { try log.flush() }
            sample.disk.operationsLeft = operations
            _ = try? sample.recover().tree.snapshot
            let cached = try #require(sample.disk.cachedImage.files.first { $0.name == "log.d" })
            let durable = try #require(sample.disk.image.files.first { $0.name == "log.d" })
            guard cached.bytes.count < padded else { continue }
            trims += 1
            #expect(durable.bytes.starts(with: cached.bytes))
        }
        #expect(trims > 0)
    }
}

/// A standalone server of Apache's begins no epoch when its counter is used up.
@Suite(.unit)
struct CountedOnTests {
    private func directory() throws -> TemporaryDirectory {
        let directory = try TemporaryDirectory()
        let history = RandomHistory(seed: 1, count: 40)
        let first: Int64 = 0xffff_fff1
        var tree = RandomHistory.tree(after: [])
        tree.finishLoading(zxid: Zxid(first - 1))
        var store = try directory.store()
        try store.write(tree.snapshot)
        var log = try directory.log(after: Zxid(first - 1))
        log.append(
            history.entries.enumerated().map { number, entry in
                var header = entry.header
                header.zxid = Zxid(first + Int64(number))
                return LogEntry(header: header, txn: entry.txn, digest: nil)
            })
        try log.flush()
        return directory
    }

    @Test func `a log whose zxid counter overflows into the next epoch is valid`() throws {
        let directory = try directory()
        let recovered = try directory.recover()
        #expect(recovered.tree.lastProcessedZxid == Zxid(0x1_0000_0018))
        #expect(recovered.recovery.replayed == 40)
        var findings: [LogCheck.Finding] = []
        try LogCheck.checkLogs(in: directory.files()) { findings += $0.findings }
        #expect(findings.isEmpty)
    }

    @Test func `after a counter overflow, the history for learners starts at counter 1`()
        throws
    {
        let directory = try directory()
        var settings = Recovery.Settings(hashSeed: 42)
        settings.extendedTypes = true
        settings.historyLimit = 100
        var recovery = Recovery(settings)
        var store = try directory.store()
        _ = try store.recover(with: &recovery)
        #expect(recovery.history.first?.zxid == Zxid(0x1_0000_0001))
        #expect(recovery.history.count == 24)
        let read = try LogHistory.read(
            from: Zxid(0xffff_fffe), through: Zxid(0x1_0000_0005), limitBytes: .max,
            in: directory.files())
        #expect(read == nil)
    }

    @Test func `a zxid missing at a counter overflow is detected as a gap`() throws {
        #expect(Zxid(0x1_0000_0000).successor(of: Zxid(0xffff_ffff)) == Zxid(0x1_0000_0000))
        #expect(Zxid(0x1_0000_0000).successor(of: Zxid(0xffff_fffe)) != Zxid(0x1_0000_0000))
        #expect(Zxid(0x1_0000_0002).successor(of: Zxid(0xffff_ffff)) == Zxid(0x1_0000_0001))
    }
}
