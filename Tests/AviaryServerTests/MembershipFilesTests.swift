import AviaryWire
import Foundation
import TestSupport
import Testing
import Zab

@testable import AviaryConfiguration
@testable import AviaryServer

/// What a reconfiguration leaves beside a `zoo.cfg`, for this server and for Apache's.
@Suite(.sessions)
struct MembershipFilesTests {
    private static let lines = """
        # who we are
        clientPort=2181
        dataDir=/data \\
        /here
        server.1=a:2888:3888

        ! and who else
        group.1=1
        initLimit=10
        """

    private func ensemble(_ text: ByteString) throws -> EnsembleConfiguration {
        try EnsembleConfiguration(received: text)
    }

    @Test func `removing keys drops their continuation lines and keeps all other lines`() {
        let text = PropertiesText.text(Self.lines) { ["dataDir", "server.1"].contains($0) }
        #expect(
            text == """
                # who we are
                clientPort=2181

                ! and who else
                group.1=1
                initLimit=10
                """)
        #expect(PropertiesText.text(Self.lines) { _ in false } == Self.lines)
    }

    @Test func `committed and proposed memberships are saved to separate dynamic files`() throws {
        let directory = FileManager.default.temporaryDirectory.appending(
            path: "aviary-\(UUID())", directoryHint: .isDirectory)
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: directory) }
        let file = directory.appending(path: "zoo.cfg")
        try Self.lines.write(to: file, atomically: true, encoding: .utf8)
        func read(_ suffix: String) -> String? {
            try? String(contentsOf: URL(filePath: file.path + suffix), encoding: .utf8)
        }

        var files = try MembershipFiles(beside: file.path)
        try files.backUp()
        #expect(read(".bak") == Self.lines)
        let first = try ensemble(
            "server.1=a:2888:3888:participant;0.0.0.0:2181\nserver.10=b:1:2:observer\nversion=1f")
        let next = try ensemble("server.1=a:2888:3888:participant;0.0.0.0:2181\nversion=20")
        try files.save(Membership(of: ServerID(1), in: first, proposed: next, mayChange: true))
        #expect(
            read(".dynamic.1f")
                == "server.10=b:1:2:observer\nserver.1=a:2888:3888:participant;0.0.0.0:2181")
        #expect(read(".dynamic.next") == next.text.description)
        let written = try #require(read(""))
        #expect(written.contains("# who we are\ndataDir=") && !written.contains("server."))
        #expect(written.hasSuffix("\ninitLimit=10\ndynamicConfigFile=\(file.path).dynamic.1f\n"))

        try files.save(Membership(of: ServerID(1), in: next, mayChange: true))
        #expect(read(".dynamic.next") == nil)
        #expect(read("")?.hasSuffix("dynamicConfigFile=\(file.path).dynamic.20\n") == true)
    }
}
