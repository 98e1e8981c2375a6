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

    @Test func `a full disk drops the retained history once`() throws {
        let member = try StoredHistory(entries, every: 10)
        var store = member.store
        let results = [try store.dropRetained(keeping: 2), try store.dropRetained(keeping: 2)]
        #expect(results == [true, false])
        #expect(try SnapshotFile.all(in: member.files).map(\.zxid.rawValue) == [50, 60])
    }
}
