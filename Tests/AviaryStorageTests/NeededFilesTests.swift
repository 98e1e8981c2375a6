import AviaryWire
import TestSupport
import Testing

@testable import AviaryStorage

@Suite(.unit)
struct NeededFilesTests {
    private static let names = ["snapshot.0", "snapshot.5", "log.1", "log.4", "log.7", "log.9"]

    /// A server has started on the first five files, and has written up to 0xa to the last.
    private func needed() throws -> NeededFiles {
        var needed = try #require(NeededFiles(among: Self.names.dropLast(), upTo: Zxid(8)))
        needed.note(NewestLog(first: Zxid(9), reached: Zxid(10)), isOpen: true)
        return needed
    }

    private func loss(without deleted: String...) throws -> NeededFiles.Loss? {
        try needed().loss(among: Self.names.filter { !deleted.contains($0) })
    }

    @Test func `files before the newest snapshot are not needed`() throws {
        #expect(try loss(without: "snapshot.0", "log.1") == nil)
    }

    @Test func `the newest snapshot and each log with a later transaction are needed`() throws {
        #expect(
            try loss(without: "snapshot.5")
                == .init(names: ["snapshot.5"], last: Zxid(5), includesOpenLog: false))
        #expect(
            try loss(without: "log.4", "log.7")
                == .init(names: ["log.4", "log.7"], last: Zxid(8), includesOpenLog: false))
        #expect(
            try loss(without: "log.9")
                == .init(names: ["log.9"], last: Zxid(10), includesOpenLog: true))
    }

    @Test func `a snapshot makes up for a log only if that is closed and ends in it`() throws {
        var needed = try needed()
        #expect(needed.loss(among: ["snapshot.a"])?.names == ["log.9"])

        needed.note(NewestLog(first: Zxid(9), reached: Zxid(10)), isOpen: false)
        #expect(needed.loss(among: ["snapshot.9"])?.names == ["log.9"])
        #expect(needed.loss(among: ["snapshot.a"]) == nil)
    }

    @Test func `an older snapshot does not stand in for one that has made logs needless`() throws {
        var needed = try needed()
        needed.advance(among: Self.names + ["snapshot.8"])
        #expect(needed.loss(among: ["snapshot.5", "log.9"])?.names == ["snapshot.8"])
    }
}
