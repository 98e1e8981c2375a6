import AviaryStorage
import AviaryWire
import Foundation
import TestSupport
import Testing

@testable import AviaryConfiguration
@testable import AviaryServer
@testable import AviarySystem

@Suite(.sessions)
struct DataDirectoryTests {
    private func member(in directory: TemporaryDirectory) throws -> ServerConfiguration {
        var configuration = try parseMember(threeMembers).configuration
        configuration.dataDir = "\(directory.path)/data"
        configuration.dataLogDir = "\(directory.path)/logs"
        return configuration
    }

    /// As Apache, which takes the name of the directory as it is configured.
    @Test(arguments: ["data", "logs", "elsewhere"])
    func `the initialize file counts only in dataLogDir, even if version-2 is a symlink`(
        place: String
    ) throws {
        let directory = try TemporaryDirectory()
        let files = FileManager.default
        for folder in ["data", "logs", "elsewhere/version-2"] {
            try files.createDirectory(
                atPath: "\(directory.path)/\(folder)", withIntermediateDirectories: true)
        }
        try files.createSymbolicLink(
            atPath: "\(directory.path)/logs/version-2",
            withDestinationPath: "\(directory.path)/elsewhere/version-2")
        let word = "\(directory.path)/\(place)/initialize"
        _ = files.createFile(atPath: word, contents: nil)
        var configuration = try member(in: directory)
        configuration.bootstrap.databaseAutocreate = false
        let last = try DataDirectory(configuration).recovered.lastZxid
        #expect(last == (place == "logs" ? .zero : .none))
        #expect(files.fileExists(atPath: word) == (place != "logs"))
    }

    @Test func `a member adopts standalone data, and treats later loss of epochs as damage`()
        throws
    {
        let directory = try TemporaryDirectory()
        var configuration = try member(in: directory)
        let ensemble = configuration.ensemble
        configuration.ensemble = nil
        _ = try DataDirectory(configuration)
        var log = TransactionLog(
            files: try PosixFiles(directory: "\(directory.path)/logs/version-2"),
            preallocateBytes: 0, sizeLimitBytes: 0, lastZxid: .zero)
        log.append(zxid: Zxid(1), payload: Self.payload.raw)
        try log.flush()
        configuration.ensemble = ensemble
        let last = try DataDirectory(configuration).recovered.lastZxid
        #expect(last == Zxid(1))
        for name in EpochFiles.names {
            try FileManager.default.removeItem(atPath: "\(directory.path)/data/version-2/\(name)")
        }
        let damaged = try DataDirectory(configuration).recovered
        #expect(damaged.condition.standing == .damaged && damaged.lastZxid == .zero)
        configuration.ensemble = nil
        _ = try DataDirectory(configuration)
    }

    /// `setData` on the root, with zxid 1.
    private static let payload: [UInt8] = {
        let numbers: [[UInt8]] = [
            [0, 0, 0, 0, 0, 0, 0, 7], [0, 0, 0, 0], [0, 0, 0, 0, 0, 0, 0, 1],
            [0, 0, 0, 0, 0, 0, 0, 1], [0, 0, 0, 5], [0, 0, 0, 1, 0x2f], [0, 0, 0, 1, 0x78],
            [0, 0, 0, 1],
        ]
        return numbers.flatMap { $0 }
    }()
}
