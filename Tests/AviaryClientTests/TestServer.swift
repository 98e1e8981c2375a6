import AviaryClient
import AviaryConfiguration
import AviaryServer
import Foundation
import Logging
import NIOCore
import Synchronization
import TestSupport
import Testing

/// Where a test finds its server: one of this process, or those that the environment names.
struct TestServer {
    /// "127.0.0.1:2181", or more of them.
    let servers: String
    /// A chroot that is this test's own, and is there.
    let root: Path

    var connectString: String { servers + "\(root)" }

    /// From AVIARY_CLIENT_SERVERS, "host:port,...", to run the suite against servers of any make.
    static let external = ProcessInfo.processInfo.environment["AVIARY_CLIENT_SERVERS"]
}

/// Runs `body` with a server, and a path of its own there.
func withTestServer(_ body: (TestServer) async throws -> Void) async throws {
    if let external = TestServer.external {
        try await onOwnPath(external, body)
    } else {
        let directory = try TemporaryDirectory()
        try await withServer(testConfiguration(directory.path)) { server in
            try await onOwnPath("127.0.0.1:\(server.port)", body)
        }
    }
}

private func onOwnPath(
    _ servers: String, _ body: (TestServer) async throws -> Void
) async throws {
    let root: Path = "/client-test-\(UUID().uuidString)"
    try await ZooKeeper.withSession(servers) { zk in
        try await zk.create(root)
    }
    try await body(TestServer(servers: servers, root: root))
    try await ZooKeeper.withSession(servers) { zk in try await deleteTree(zk, root) }
}

private func deleteTree(_ zk: ZooKeeper, _ path: Path) async throws {
    for name in try await zk.getChildren(path) { try await deleteTree(zk, path / name) }
    try await zk.delete(path)
}
