import AviaryWire
import TestSupport
import Testing

@testable import AviaryCore
@testable import AviarySimulation
@testable import AviaryStorage

/// Purges of sixty transactions, one millisecond apart, with a snapshot after every ten.
@Suite(.unit)
struct RetentionTests {
    private let entries = RandomHistory(seed: 3, count: 60, isSmall: true).entries

    /// - Returns: the zxid of the oldest snapshot left, whether space was short, and the size of all files.
    private func purge(_ retention: Retention, free: Int = 1 << 30) throws -> (
        oldest: Int64, isShort: Bool, bytes: Int
    ) {
        let member = try StoredHistory(entries, every: 10)
        let disk = (free: free, size: 8 << 20)
        let conditions = Retention.Conditions(
            wallMilliseconds: entries[59].header.time, snapshotDisk: disk, logDisk: disk,
            isOneDisk: true)
        var store = member.store
        let isShort = try store.purge(keeping: 2, retaining: (retention, conditions))
        let oldest = try #require(try SnapshotFile.all(in: member.files).first).zxid.rawValue
        let read = try member.read(after: member.cursor(after: Int(oldest)))
        #expect(read == Array(entries[Int(oldest)...]))
        return (oldest, isShort, member.disk.sizes.values.reduce(0, +))
    }

    @Test(
        arguments: [(0, 50), (1, 50), (19, 40), (20, 30), (35, 20), (1000, 0)] as [(Int64, Int64)])
    func `the newest snapshot from before the retention time stays`(
        milliseconds: Int64, oldest: Int64
    ) throws {
        let result = try purge(Retention(milliseconds: milliseconds))
        #expect(result.oldest == oldest)
        #expect(!result.isShort)
    }

    @Test func `a size limit caps the retention time, but not the number of snapshots`() throws {
        let bytes = try purge(Retention(milliseconds: 35)).bytes
        #expect(try purge(Retention(bytes: bytes)).oldest == 20)
        #expect(try purge(Retention(milliseconds: 1000, bytes: bytes - 1)).oldest == 30)
        #expect(try purge(Retention(milliseconds: 19, bytes: bytes)).oldest == 40)
        #expect(try purge(Retention(bytes: 1)).oldest == 50)
    }

    @Test func `the oldest history goes until an eighth of the disk is free`() throws {
        let retention = Retention(milliseconds: 1000)
        #expect(try purge(retention, free: 1 << 20).oldest == 0)
        let short = try purge(retention, free: (1 << 20) - 1)
        #expect(short.oldest == 10 && short.isShort)
        #expect(try purge(retention, free: 0).oldest == 50)
    }

    @Test func `a backup gives up one snapshot at a time, and never the last two`() throws {
        let member = try StoredHistory(entries, every: 10)
        var store = member.store
        var oldest: [Int64?] = []
        while try store.dropOldest(keeping: 2) {
            oldest.append(try SnapshotFile.all(in: member.files).first?.zxid.rawValue)
        }
        #expect(oldest == [10, 20, 30, 40, 50])
        let expendable = try store.expendableBytes(keeping: 2)
        #expect(expendable == 0)
    }

    @Test(
        arguments: [(0, []), (5, []), (35, [20, 30]), (1000, [0, 10, 20, 30])] as [(Int64, [Int64])]
    )
    func `replaced files stay for as long as the retention asks`(milliseconds: Int64, kept: [Int64])
        throws
    {
        let member = try StoredHistory(Array(entries[..<35]), every: 10)
        var store = member.store
        var log = TransactionLog(
            files: member.files, preallocateBytes: 0, sizeLimitBytes: 0, lastZxid: Zxid(35))
        try log.replace(with: RandomHistory.tree(after: entries[..<50]).snapshot, in: &store)
        log.append(entries[50...])
        try log.flush()
        let disk = (free: 1 << 30, size: 1 << 30)
        let conditions = Retention.Conditions(
            wallMilliseconds: entries[59].header.time, snapshotDisk: disk, logDisk: disk,
            isOneDisk: true)
        for _ in 0..<3 {
            try store.purge(
                keeping: 3, retaining: (Retention(milliseconds: milliseconds), conditions))
        }
        let replaced = ReadOnlyFiles(member.files, replacement: 1)
        let snapshots = try SnapshotFile.all(in: replaced).map(\.zxid.rawValue)
        let found = try RestorableTimes.locate(
            entries[24].header.time, snapshots: replaced, logs: replaced
        ).zxids
        #expect(snapshots == kept)
        #expect(found == (kept.isEmpty ? [] : [Zxid(25)]))
    }
}
