import AviaryCore
import AviaryWire
import Foundation
import TestSupport
import Testing

@testable import AviaryConfiguration
@testable import AviaryServer

/// Directories that earlier releases left behind, in `Tests/Fixtures/releases`.
@Suite(.sessions)
struct ReleaseTests {
    private static var archives: [String] {
        get throws {
            try FileManager.default.contentsOfDirectory(atPath: fixture("releases").path)
                .filter { $0.hasSuffix(".tar.gz") }.sorted()
        }
    }

    @Test(arguments: try archives)
    func `a server starts on an earlier release's data and loads the same tree`(
        archive: String
    ) async throws {
        let directory = try TemporaryDirectory()
        // Its files must outlive the server.
        defer { withExtendedLifetime(directory) {} }
        try await unpack(["data/version-2", "expected.jsonl"], of: archive, into: directory)
        let expected = try String(
            contentsOfFile: directory.path + "/expected.jsonl", encoding: .utf8
        ).split(separator: "\n").map { line in
            // The recordings before 0.3.0 have the value under `data`.
            let key = line.contains(#""base64":"#) ? #""base64":"# : #""data":"#
            let text = String(line.replacing(key, with: #""value":"#))
            return try JSONDecoder().decode(StoredNode.self, from: Data(text.utf8))
        }
        #expect(expected.count > 100)

        var configuration = ServerConfiguration(
            dataDir: directory.path + "/data", clientPort: 0, clientPortAddress: "127.0.0.1")
        configuration.core.extendedTypes = true
        // Before it runs: sessions and nodes end with time.
        let found = StoredNode.all(in: try DataDirectory(configuration).tree.snapshot)
        #expect(found.count == expected.count)
        for (found, expected) in zip(found, expected.sorted { $0.path < $1.path }) {
            #expect(found == expected)
        }
        try await withServer(configuration) { server in
            let count = server.driver.enter { core, _, _ in core.tree.nodeCount }
            #expect(count > 100)
        }
    }

    private func unpack(
        _ members: [String], of archive: String, into directory: TemporaryDirectory
    ) async throws {
        let tar = Process()
        tar.executableURL = URL(filePath: "/usr/bin/env")
        tar.arguments =
            ["tar", "--extract", "--file", fixture("releases/\(archive)").path, "--touch"]
            + ["--no-same-owner", "--directory", directory.path] + members

        // `waitUntilExit` would block a thread that the tasks of other tests need.
        try await withCheckedThrowingContinuation { continuation in
            tar.terminationHandler = { _ in continuation.resume() }
            do { try tar.run() } catch { continuation.resume(throwing: error) }
        }
        try #require(tar.terminationStatus == 0)
    }
}

/// A node as `aviary snapshot --json --data` prints it.
private struct StoredNode: Decodable, Equatable {
    struct Entry: Decodable, Equatable {
        let permissions: Int32
        let scheme: String
        let id: String
    }

    let path: String
    let value: Data?
    let czxid: String
    let mzxid: String
    let pzxid: String
    let ctime: Int64
    let mtime: Int64
    let version: Int32
    let cversion: Int32
    let aversion: Int32
    let ephemeralOwner: String
    let numChildren: Int32
    let kind: String
    let ttlMilliseconds: Int64?
    let acl: [Entry]

    init(path: String, _ node: TreeSnapshot.Node, _ acl: [ACL]) {
        let stat = node.clientStat
        self.path = path
        value = node.data.map { Data($0) }
        czxid = stat.czxid.description
        mzxid = stat.mzxid.description
        pzxid = stat.pzxid.description
        ctime = stat.ctime
        mtime = stat.mtime
        version = stat.version
        cversion = stat.cversion
        aversion = stat.aversion
        ephemeralOwner = SessionID(stat.ephemeralOwner).description
        numChildren = stat.numChildren
        ttlMilliseconds = node.stat.owner.ttlMilliseconds
        if ttlMilliseconds != nil {
            kind = "ttl"
        } else if node.stat.owner.isContainer {
            kind = "container"
        } else {
            kind = stat.ephemeralOwner == 0 ? "persistent" : "ephemeral"
        }
        self.acl = acl.map { entry in
            Entry(
                permissions: entry.permissions.rawValue, scheme: "\(entry.identity.scheme)",
                id: "\(entry.identity.id)")
        }
    }

    /// Sorted by path.
    static func all(in tree: TreeSnapshot) -> [StoredNode] {
        var nodes: [StoredNode] = []
        tree.forEachNode { path, node in
            let path = path.isEmpty ? "/" : String(decoding: path, as: UTF8.self)
            nodes.append(StoredNode(path: path, node, tree.acls[node.acl]))
        }
        return nodes.sorted { $0.path < $1.path }
    }
}
