import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore
@testable import AviarySimulation
@testable import AviaryStorage

/// The files of a continuous backup.
@Suite(.unit)
struct BackupLogTests {
    private let entries = StoredHistory.threeEpochs(seed: 4)

    private func emptyBackup() throws -> StoredHistory {
        let backup = try StoredHistory([])
        var files = backup.files
        try BackupLog.begin(at: backup.cursor(after: 0), takenAt: nil, remark: "remark", in: &files)
        return backup
    }

    private func resume(_ backup: StoredHistory) throws -> BackupLog<SimulatedFiles> {
        let cursor = try BackupLog.cursor(in: backup.files)
        return try BackupLog(resuming: backup.files, from: try #require(cursor))
    }

    private func append(_ part: ArraySlice<LogEntry>, to log: inout BackupLog<SimulatedFiles>)
        -> Bool
    {
        var piece = ByteBuffer()
        for entry in part { piece.writeJute(entry.payload) }
        let zxid = part.last?.header.zxid ?? .zero
        return log.append(piece, upTo: FeedCursor(history: 0, zxid: zxid, digest: nil))
    }

    private func recover(_ backup: StoredHistory) throws -> TreeSnapshot {
        var recovery = Recovery(.tests)
        return try recovery.dryRun(snapshots: backup.files, logs: backup.files).snapshot
    }

    @Test(arguments: 0..<40)
    func `a backup resumes after any power failure, and keeps what it has committed`(seed: UInt64)
        throws
    {
        let backup = try emptyBackup()
        var random = SeededRandom(seed: seed)
        backup.disk.reordersSectors = seed % 2 == 0
        var committed = Zxid.zero
        while committed != entries[59].header.zxid {
            var log = try resume(backup)
            let resumed = log.cursor.zxid
            #expect(resumed >= committed)
            #expect(try recover(backup).zxid == resumed)
            backup.disk.operationsLeft = random.below(40)
            repeat {
                let last = log.cursor.zxid
                let part = entries.drop { $0.header.zxid <= last }.prefix(1 + random.below(9))
                let isTaken = part.isEmpty || append(part, to: &log)
                #expect(isTaken)
                guard (try? log.commit(remark: "remark")) != nil else { break }
                committed = log.lastZxid
            } while committed != entries[59].header.zxid
            backup.disk.crash(&random)
        }
        #expect(same(try recover(backup), RandomHistory.tree(after: entries).snapshot))
    }

    @Test func `a backup that ends with a failed write resumes with the tree's digest`() throws {
        let count = try #require(entries.lastIndex { $0.header.type == .error }) + 1
        let backup = try emptyBackup()
        var log = try resume(backup)
        _ = append(entries[..<count], to: &log)
        try log.roll()
        let resumed = try resume(backup).cursor
        #expect(resumed == (try StoredHistory(entries).cursor(after: count)))
    }

    @Test func `entries that do not continue the backup are refused`() throws {
        var log = try resume(try emptyBackup())
        let results = [0..<5, 6..<9, 4..<9, 21..<25, 5..<9].map { append(entries[$0], to: &log) }
        #expect(results == [true, false, false, false, true])
    }

    @Test func `damage before the mark is reported, and nothing is cut`() throws {
        let backup = try emptyBackup()
        var log = try resume(backup)
        _ = append(entries[...], to: &log)
        try log.commit(remark: "remark")
        var files = backup.files
        let garbage: [UInt8] = [0xff, 0xfe, 0xfd]
        try files.write(garbage.raw, to: FileNames.log(entries[0].header.zxid), at: 900)
        let sizes = backup.disk.sizes
        #expect(throws: StorageError.self) { _ = try resume(backup) }
        #expect(backup.disk.sizes == sizes)
        var store = backup.store
        #expect(throws: StorageError.self) {
            try store.compact(upTo: entries[59].header.zxid, .tests)
        }
    }

    @Test func `a compacted snapshot holds the tree at its transaction`() throws {
        let backup = try StoredHistory(entries)
        var store = backup.store
        try store.compact(upTo: entries[29].header.zxid, .tests)
        var recovery = Recovery(.tests)
        let name = try #require(try store.newest()?.name)
        let tree = try recovery.loadSnapshot(named: name, in: backup.files).snapshot
        #expect(same(tree, RandomHistory.tree(after: entries.prefix(30)).snapshot))
    }
}
