import AviaryWire
import Foundation
import TestSupport
import Testing

@testable import AviaryStorage
@testable import AviarySystem

/// The table of a data directory's files, and what follows from it.
@Suite(.unit)
struct StateFileTests {
    @Test func `the manual describes exactly the files of the table`() throws {
        let page = try String(
            contentsOf: fixture("../../docs/data-directory.md").standardized, encoding: .utf8)
        let files = try #require(page.split(separator: "\n## Apache ZooKeeper").first)

        // A file has a row of a table, or an item of a list, which begins with its name.
        var described: Set<String> = []
        for line in files.split(separator: "\n") {
            guard let start = line.prefixMatch(of: /[|-] ((?:`[^`]+`(?:, )?)+)/) else { continue }
            described.formUnion(start.1.matches(of: /`([^`]+)`/).map { String($0.1) })
        }
        #expect(described.subtracting(["version-2.*"]) == Set(StateFile.allCases.map(\.name)))
    }

    @Test(arguments: [
        ("snapshot.0", false), ("served", false), ("recovering.new", false), ("history", false),
        ("snapshot.1", true), ("log.1", true), ("lineage", true), ("lineage.new", true),
        ("replaced.1.log.1", true), ("notes.txt", true),
    ])
    func `only the files of a member that has waited are not data`(name: String, isData: Bool) {
        #expect(StateFile.isData(named: name) == isData)
    }

    private static let mark = "This directory holds everything up to 0x5\n"
    private static let backupMark = mark + "Its server was in sync.\n"
    private static let continuousMark =
        backupMark + "\(FeedCursor(history: 0, zxid: Zxid(5), digest: nil))\n"

    private func kind(_ names: String, mark: String? = nil, logEnd: UInt8 = 0) throws
        -> DirectoryKind
    {
        let directory = try TemporaryDirectory()
        for name in names.split(separator: " ") {
            directory[String(name)] = Array(repeating: logEnd, count: 8192)
        }
        directory["self-contained"] = mark.map { Array($0.utf8) }
        return try DirectoryKind(of: directory.files())
    }

    @Test(arguments: [
        ("notes.txt", DirectoryKind.empty),
        ("snapshot.5", .standalone),
        ("snapshot.0 log.1 newest-log served", .standalone),
        ("snapshot.0 log.1 currentEpoch acceptedEpoch", .apacheMember),
        ("snapshot.0 currentEpoch acceptedEpoch member recovering served", .member),
        ("snapshot.5 currentEpoch acceptedEpoch member lineage standalone", .formerMember),
    ])
    func `a server's files show its kind`(names: String, expected: DirectoryKind) throws {
        #expect(try kind(names) == expected)
    }

    @Test func `a mark counts until a server has added to the files`() throws {
        #expect(try kind("snapshot.5 member lineage", mark: Self.mark) == .restored)
        #expect(try kind("snapshot.5 member lineage log.6", mark: Self.mark) == .member)
        #expect(try kind("snapshot.0 log.1 currentEpoch", mark: Self.backupMark) == .backup)
        #expect(try kind("snapshot.0 log.1 log.6", mark: Self.backupMark) == .standalone)
        #expect(try kind("snapshot.9 currentEpoch", mark: Self.backupMark) == .apacheMember)
    }

    @Test func `a backup that was copied over a server's files is still a backup`() throws {
        #expect(try kind("snapshot.0 log.1 log.6 served", mark: Self.backupMark) == .backup)
    }

    @Test func `only a preallocated log after a continuous backup's mark is a server's`() throws {
        let (names, mark) = ("snapshot.5 log.6", Self.continuousMark)
        #expect(try kind(names, mark: mark, logEnd: LogFormat.terminator) == .backup)
        #expect(try kind(names, mark: mark, logEnd: 0) == .standalone)
    }
}
