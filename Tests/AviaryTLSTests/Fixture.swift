import FoundationEssentials
import NIOSSL
import TestSupport
import Testing

@testable import AviaryTLS

/// The test keys of Tests/Fixtures/security, which anybody may know. Its README says what each is.
enum Fixture {
    static let password = "aviary-test"
    static let directory =
        fixture("security").path

    static func path(_ name: String) -> String { "\(directory)/\(name)" }

    static func store(_ name: String, password: String? = Self.password) -> StoreFile {
        StoreFile(path(name), password: password)
    }

    static func chain(_ name: String) throws -> [TLSCertificate] {
        let blocks = PEMBlock.all(in: try FileBytes.read(path(name)))
        return try certificates(of: blocks, name)
    }

    /// The rows of a table with tabs, without its head.
    static func rows(_ name: String) throws -> [(String, String)] {
        let text = String(decoding: try FileBytes.read(path(name)), as: UTF8.self)
        return text.split(separator: "\n").dropFirst().compactMap { line in
            let cells = line.split(separator: "\t", omittingEmptySubsequences: false)
            return cells.count == 2 ? (String(cells[0]), String(cells[1])) : nil
        }
    }

    /// A file that is gone after the test.
    static func withFile<Result>(
        _ bytes: [UInt8], _ body: (String) throws -> Result
    ) throws -> Result {
        let path =
            "\(FileManager.default.temporaryDirectory.path)/aviary-\(UInt64.random(in: 0 ... .max))"
        try Data(bytes).write(to: URL(filePath: path))
        defer { try? FileManager.default.removeItem(atPath: path) }
        return try body(path)
    }
}
