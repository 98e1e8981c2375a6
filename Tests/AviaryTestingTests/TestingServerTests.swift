import AviaryClient
import AviaryTesting
import Foundation
import TestSupport
import Testing

@Suite(.sessions, .timeLimit(.minutes(2)))
struct TestingServerTests {
    /// SwiftNIO prints a line for such a task, and will end the process in a later version.
    @Test func `a stopping server schedules no task on a closed event loop`() async {
        await #expect(processExitsWith: .success) {
            setenv("SWIFTNIO_STRICT", "1", 1)
            for _ in 0..<20 {
                try await TestingServer.withServer { server in
                    try await ZooKeeper.withSession(server.connectString) { zk in
                        try await zk.create("/a")
                        for _ in 0..<100 { _ = zk.submit(.setData("/a", [1])) }
                        await server.stop()
                    }
                }
            }
        }
    }

    @Test func `an expired session ends for its client, and its ephemerals are gone`() async throws
    {
        try await TestingServer.withServer { server in
            try await ZooKeeper.withSession(server.connectString) { witness in
                try await ZooKeeper.withSession(server.connectString) { zk in
                    try await zk.create("/e", mode: .ephemeral)
                    try await server.expireSession(zk.sessionID)
                    #expect(try await witness.exists("/e") == nil)
                    var last: SessionState?
                    for await state in zk.states { last = state }
                    #expect(last == .expired)
                }
                #expect(witness.state == .connected)
            }
        }
    }

    @Test func `expiring or cutting off an unknown session throws`() async throws {
        try await TestingServer.withServer { server in
            await #expect(throws: TestingError.self) {
                try await server.expireSession(SessionID(77))
            }
            #expect(throws: TestingError.self) { try server.cutOff(SessionID(77)) }
            await server.stop()
            await #expect(throws: TestingError.self) {
                try await server.expireSession(SessionID(77))
            }
        }
    }

    @Test func `a cut-off client reconnects with the same session`() async throws {
        try await TestingServer.withServer { server in
            try await ZooKeeper.withSession(server.connectString) { zk in
                try await zk.create("/e", mode: .ephemeral)
                let id = zk.sessionID
                var states = zk.states.makeAsyncIterator()
                #expect(await states.next() == .connected)
                try server.cutOff(id)
                #expect(await states.next() == .suspended)
                #expect(await states.next() == .reconnected(sameSession: true))
                #expect(zk.sessionID == id)
                #expect(try await zk.exists("/e")?.ephemeralOwner == id.rawValue)
            }
        }
    }

    @Test func `withSessionCutOff blocks only that client, until its body returns`() async throws {
        try await TestingServer.withServer { server in
            try await ZooKeeper.withSession(server.connectString) { zk in
                try await zk.create("/e", mode: .ephemeral)
                let id = zk.sessionID
                try await server.withSessionCutOff(id) {
                    await zk.untilSuspended()
                    await #expect(throws: ClientError.self) {
                        try await zk.waitUntilConnected(timeout: .milliseconds(400))
                    }
                    // Others are served meanwhile.
                    try await ZooKeeper.withSession(server.connectString) { other in
                        let stat = try await other.exists("/e")
                        #expect(stat?.ephemeralOwner == id.rawValue)
                    }
                }
                try await zk.waitUntilConnected(timeout: .seconds(10))
                #expect(zk.state == .reconnected(sameSession: true))
                #expect(zk.sessionID == id)
            }
        }
    }

    @Test(arguments: [false, true])
    func `data and sessions outlive a restart`(isKilled: Bool) async throws {
        try await TestingServer.withServer { server in
            try await ZooKeeper.withSession(server.connectString) { zk in
                try await zk.create("/a", Array("1".utf8))
                try await zk.create("/e", mode: .ephemeral)
                let id = zk.sessionID
                if isKilled { await server.kill() } else { await server.stop() }
                #expect(!server.isRunning)
                try await server.restart()
                // What is asked before the client notices the end of its connection fails.
                while zk.state == .connected { try await Task.sleep(for: .milliseconds(1)) }
                #expect(try await zk.getData("/a").text == "1")
                #expect(zk.sessionID == id)
                #expect(try await zk.exists("/e")?.ephemeralOwner == id.rawValue)
            }
        }
    }

    @Test func `zoo.cfg settings apply, and an invalid one throws with its key`() async throws {
        try await TestingServer.withServer(settings: ["minSessionTimeout": "5000"]) { server in
            var configuration = ClientConfiguration()
            configuration.sessionTimeout = .seconds(1)
            try await ZooKeeper.withSession(
                server.connectString, configuration: configuration
            ) { zk in
                try await zk.waitUntilConnected()
                #expect(zk.negotiatedTimeout == .seconds(5))
            }
        }
        let error = await #expect(throws: TestingError.self) {
            try await TestingServer.withServer(settings: ["tickTime": "soon"]) { _ in }
        }
        #expect(error?.message.contains("tickTime") == true)
    }

    @Test func `the data directory is removed even if the test throws`() async throws {
        struct Mistake: Error {}
        var directory: String?
        await #expect(throws: Mistake.self) {
            try await TestingServer.withServer { server in
                directory = server.dataDirectory
                #expect(FileManager.default.fileExists(atPath: server.dataDirectory))
                throw Mistake()
            }
        }
        let path = try #require(directory)
        #expect(!FileManager.default.fileExists(atPath: path))
        let parent = URL(filePath: path).deletingLastPathComponent().path
        #expect(!FileManager.default.fileExists(atPath: parent))
    }
}

extension ZooKeeper {
    /// Returns when the connection is broken, or the session over.
    func untilSuspended() async {
        for await state in states where state == .suspended { return }
    }
}
