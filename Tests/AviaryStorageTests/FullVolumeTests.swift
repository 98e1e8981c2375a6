import AviaryWire
import TestSupport
import Testing

@testable import AviaryCore
@testable import AviarySimulation
@testable import AviaryStorage

/// Sixty transactions, with a snapshot after every ten.
@Suite(.unit)
struct FullVolumeTests {
    private let member: StoredHistory

    init() throws {
        member = try StoredHistory(
            RandomHistory(seed: 3, count: 60, isSmall: true).entries, every: 10)
    }

    /// - Returns: the zxid of the oldest snapshot that is left.
    private func makeRoom(missingBytes: Int, isOneDisk: Bool = true) throws -> Int64 {
        var store = member.store
        let disk = (free: 64 << 10, size: 8 << 20)
        _ = try store.makeRoom(
            for: .log(byteCount: missingBytes),
            .init(wallMilliseconds: 0, snapshotDisk: disk, logDisk: disk, isOneDisk: isOneDisk))
        let oldest = try #require(try SnapshotFile.all(in: member.files).first).zxid.rawValue
        #expect(
            try member.read(after: member.cursor(after: Int(oldest)))
                == Array(member.entries[Int(oldest)...]))
        return oldest
    }

    @Test func `snapshots go one at a time, until two are left`() throws {
        #expect(try makeRoom(missingBytes: 0) == 0)
        #expect(try (0..<6).map { _ in try makeRoom(missingBytes: 1) } == [10, 20, 30, 40, 50, 50])
    }

    @Test func `nothing is deleted if that would not make enough room`() throws {
        #expect(try makeRoom(missingBytes: 1 << 20) == 0)
    }

    @Test func `snapshots make no room on a separate log volume of the same size`() throws {
        #expect(try makeRoom(missingBytes: 1, isOneDisk: false) == 20)
    }

    @Test func `a damaged snapshot is not one of the two that stay`() throws {
        var files = member.files
        try files.truncate("snapshot.3c", to: 100)
        #expect(try (0..<6).map { _ in try makeRoom(missingBytes: 1) }.last == 40)
    }

    @Test func `nothing is deleted during a repair`() throws {
        var files = member.files
        var store = member.store
        for name in [Repair.marker, "replaced.1.log.1"] { try files.create(name) }
        let hasFreed = try store.freeDiskSpace()
        #expect(try makeRoom(missingBytes: 1) == 0 && !hasFreed)
    }
}
