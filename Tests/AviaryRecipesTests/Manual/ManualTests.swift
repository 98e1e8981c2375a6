import AviaryClient
import AviaryTesting
import Testing

/// The Swift of README.md and docs/*.md. `Scripts/test-docs` compares this folder with the pages.
@Suite(.timeLimit(.minutes(1)))
struct ManualTests {
    @Test func `the client page's example runs`() async throws {
        try await TestingServer.withServer { server in
            for _ in 0..<2 { try await report(servers: server.connectString) }
        }
    }

    /// Compiled only: its address is that of the reader's server.
    func readme() async throws {
        try await ZooKeeper.withSession("127.0.0.1:2181") { zk in
            try await zk.create("/hello", "world")
            print(try await zk.getData("/hello").text)
        }
    }
}
