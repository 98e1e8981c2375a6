import AviaryClient
import AviaryTesting
import TestSupport
import Testing

@testable import AviaryRecipes

@Suite(.sessions, .timeLimit(.minutes(2)))
struct RetryTests {
    private static let fast = Backoff(initial: .milliseconds(1), maximum: .milliseconds(1))

    private let lost = ClientError(.connectionLost, .unknown, operation: "setData")

    @Test func `a policy decides what is retried, and how often`() async throws {
        struct Own: Error {}
        let cases: [(any Error, retriesLostLocks: Bool, attempts: Int)] = [
            (lost, false, 3), (RecipeError.outcomeUnknown(lost), false, 3),
            (RecipeError.lockLost(nil), false, 1), (RecipeError.lockLost(nil), true, 3),
            (ClientError(.refused(.noNode)), true, 1), (ClientError(.sessionExpired), true, 1),
            (ClientError(.timedOut, operation: "waitUntilConnected"), true, 1), (Own(), true, 1),
        ]
        try await withSession { _, zk in
            for (error, retriesLostLocks, expected) in cases {
                let policy = RetryPolicy(
                    retriesLostLocks: retriesLostLocks, maximumAttempts: 3, backoff: Self.fast)
                var attempts = 0
                await #expect(throws: (any Error).self) {
                    try await zk.withRetries(policy) {
                        attempts += 1
                        throw error
                    }
                }
                #expect(attempts == expected, "\(error)")
            }
        }
    }

    @Test func `attempts bound a call without a server, and the write's error is kept`()
        async throws
    {
        try await TestingServer.withServer { server in
            var configuration = ClientConfiguration()
            configuration.requestTimeout = .milliseconds(50)
            configuration.expiresSessionLocally = false
            try await ZooKeeper.withSession(server.connectString, configuration: configuration) {
                zk in
                try await zk.waitUntilConnected()
                await server.stop()
                let error = await #expect(throws: ClientError.self) {
                    try await zk.withRetries(RetryPolicy(maximumAttempts: 3, backoff: Self.fast)) {
                        throw lost
                    }
                }
                #expect(error?.outcome == .unknown)
            }
        }
    }

    @Test func `retries end with the session`() async throws {
        try await withSession { server, zk in
            try await server.expireSession(zk.sessionID)
            let error = await #expect(throws: ClientError.self) {
                try await zk.withRetries(.includingLostLocks) { throw RecipeError.lockLost(nil) }
            }
            #expect(error?.code == .sessionExpired)
        }
    }

    @Test(arguments: [false, true])
    func `a lost reply keeps the session, unless ephemeral nodes are left`(leavesNode: Bool)
        async throws
    {
        try await TestingServer.withServer { server in
            let sessions = Kept<[SessionID]>([])
            try await ZooKeeper.withSessionRenewal(
                server.connectString, repeatable: true
            ) { zk in
                try await zk.waitUntilConnected()
                if leavesNode { try await zk.create("/own", mode: .ephemeral) }
                sessions.withLock { $0.append(zk.sessionID) }
                if sessions.value.count == 1 { throw RecipeError.outcomeUnknown(lost) }
            }
            #expect(sessions.value.count == 2)
            #expect(Set(sessions.value).count == (leavesNode ? 2 : 1))
        }
    }

    @Test func `session renewal does not repeat a body whose write has an unknown outcome`()
        async throws
    {
        let cases: [(any Error, runs: Int)] = [
            (RecipeError.outcomeUnknown(lost), 1),
            (RecipeError.outcomeUnknown(ClientError(.sessionExpired, .unknown)), 1),
            (ClientError(.timedOut, .unknown, operation: "setData"), 1), (lost, 2),
            (RecipeError.lockLost(nil), 2),
        ]
        try await TestingServer.withServer { server in
            for (error, expected) in cases {
                let runs = Kept(0)
                let result: Void? = try? await ZooKeeper.withSessionRenewal(
                    server.connectString
                ) {
                    zk in
                    try await zk.waitUntilConnected()
                    runs.withLock { $0 += 1 }
                    if runs.value == 1 { throw error }
                }
                #expect(runs.value == expected && (result == nil) == (expected == 1), "\(error)")
            }
        }
    }

    @Test func `a recreated node does not prove that a write was not applied`() async throws {
        try await withSession { _, zk in
            try await zk.create("/a")
            let seen = zk.lastZxid
            #expect(await zk.isKnownNotApplied(lost, to: "/a", [1], version: 0, sentAfter: seen))
            try await zk.setData("/a", [1], version: 0)
            try await zk.delete("/a")
            #expect(await !zk.isKnownNotApplied(lost, to: "/a", [1], version: nil, sentAfter: seen))
            try await zk.create("/a")
            #expect(await !zk.isKnownNotApplied(lost, to: "/a", [1], version: 0, sentAfter: seen))
        }
    }

    @Test(arguments: ["lock", "reader", "latch", "lease", "claim"])
    func `a failed fence is a lost lock`(kind: String) async throws {
        try await withSession { _, zk in
            let body: @Sendable (Grant) async throws -> Void = { grant in
                var multi = Multi()
                grant.fence(&multi)
                // Pipelined, so that the fence fails before the holder can read its node.
                _ = zk.submit(.delete(grant.node))
                _ = try await zk.submit(.multi(multi)).value
            }
            let error = await #expect(throws: RecipeError.self) {
                switch kind {
                case "lock": try await Lock(zk, at: "/a").withLock(body)
                case "reader": try await ReadWriteLock(zk, at: "/a").withReadLock(body)
                case "latch": try await LeaderLatch(zk, at: "/a").run(body)
                case "lease": try await Semaphore(zk, at: "/a", limit: .fixed(2)).withLease(body)
                default: try await ExclusiveClaim(zk, at: "/a").run("", body)
                }
            }
            guard case .lockLost(let reason) = error else {
                Issue.record("the error is \(String(describing: error))")
                return
            }
            #expect(reason?.refusal == .noNode)
        }
    }

    @Test func `another operation's missing node is not a lost lock`() async throws {
        try await withSession { _, zk in
            let error = await #expect(throws: ClientError.self) {
                try await Lock(zk, at: "/a").withLock { grant in
                    var multi = Multi()
                    grant.fence(&multi)
                    multi.delete("/missing")
                    try await zk.multi(multi)
                }
            }
            #expect(error?.failedOperation == 1)
        }
    }

    @Test func `waiting for a held claim times out, and leaves no node`() async throws {
        try await withSessions { _, one, other in
            try await ExclusiveClaim(one, at: "/a").run("first", timeout: .zero) { _ in
                for timeout in [Duration.zero, .milliseconds(20)] {
                    await #expect(throws: RecipeError.timedOut) {
                        try await ExclusiveClaim(other, at: "/a").run("", timeout: timeout) { _ in }
                    }
                }
            }
            try await eventually("no node is left") { try await other.getEphemerals().isEmpty }
        }
    }

    @Test func `parents are created, and subtrees deleted`() async throws {
        try await withSession { _, zk in
            let node = try await zk.create("/a/b/c", "text", mode: .ephemeral, parents: .persistent)
            #expect(try await zk.getData(node.path).text == "text")
            let taken = await #expect(throws: ClientError.self) {
                try await zk.create("/a/b/c", parents: .persistent)
            }
            #expect(taken?.refusal == .nodeExists)
            for _ in 0..<2 { try await zk.ensurePath("/a/d/e") }
            for number in 0..<300 { _ = zk.submit(.create("/a/d/e/\(number)")) }
            #expect(try await zk.getAllChildrenNumber("/a") == 304)
            for _ in 0..<2 { try await zk.deleteRecursively("/a") }
            #expect(try await zk.getChildren("/") == ["zookeeper"])
            let root = await #expect(throws: ClientError.self) {
                try await zk.deleteRecursively(.root)
            }
            #expect(root?.code == .invalidArgument)
        }
    }
}
