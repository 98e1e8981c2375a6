import AviaryClient
import TestSupport
import Testing

/// What locks and the like stand on, against Aviary or the servers of AVIARY_CLIENT_SERVERS.
@Suite(.sessions, .serialized)
struct HoldingTests {
    @Test func `a confirmation's timestamp lies between the call and its return`() async throws {
        try await withTestServer { server in
            try await ZooKeeper.withSession(server.connectString) { zk in
                let start = ContinuousClock.now
                let node = try await zk.create("/a", mode: .ephemeral)
                #expect(node.sentAt >= start && node.sentAt < .now)
                let held = zk.hold(node)
                let asked = ContinuousClock.now
                let confirmed = try await held.confirm()
                #expect(confirmed >= asked && confirmed < .now)
            }
        }
    }

    @Test @MainActor func `concurrent confirmations share one request`() async throws {
        try await withTestServer { server in
            let proxy = try await Proxy.start(to: server.servers)
            try await ZooKeeper.withSession(proxy.address + "\(server.root)") { zk in
                let one = zk.hold(try await zk.create("/one", mode: .ephemeral))
                let other = zk.hold(try await zk.create("/other", mode: .ephemeral))
                proxy.holdBack()
                let tasks = [one, other, one].map { node in Task { try await node.confirm() } }
                let cancelled = Task { try await one.confirm() }
                // Tasks of one actor take their turns: after this one, all have asked.
                await Task {}.value
                cancelled.cancel()
                let error = await #expect(throws: ClientError.self) { try await cancelled.value }
                #expect(error?.code == .cancelled)
                proxy.letGo()
                var answers: Set<ContinuousClock.Instant> = []
                for task in tasks { answers.insert(try await task.value) }
                #expect(answers.count == 1)
                let later = try await one.confirm()
                #expect(!answers.contains(later))
            }
            await proxy.stop()
        }
    }

    @Test func `a recent enough confirmation is reused`() async throws {
        try await withTestServer { server in
            try await ZooKeeper.withSession(server.connectString) { zk in
                let one = zk.hold(try await zk.create("/one", mode: .ephemeral))
                let other = zk.hold(try await zk.create("/other", mode: .ephemeral))
                let first = try await one.confirm()
                #expect(try await other.confirm(after: other.node.sentAt) == first)
                #expect(try await other.confirm(after: first) > first)
                // A node that came later is asked about.
                let late = zk.hold(try await zk.create("/late", mode: .ephemeral))
                #expect(try await late.confirm(after: first) > late.node.sentAt)
            }
        }
    }

    @Test func `confirming a deleted node fails, even if it was recreated`() async throws {
        try await withTestServer { server in
            try await ZooKeeper.withSession(server.connectString) { zk in
                let held = zk.hold(try await zk.create("/a", mode: .ephemeral))
                let other = zk.hold(try await zk.create("/b", mode: .ephemeral))
                _ = try await held.confirm()
                try await zk.delete("/a")
                let gone = await failure { () throws(ClientError) in try await held.confirm() }
                #expect(gone?.refusal == .noNode)
                try await zk.create("/a", mode: .ephemeral)
                let another = await failure { () throws(ClientError) in try await held.confirm() }
                #expect(another?.refusal == .noNode)
                _ = try await other.confirm()
            }
        }
    }
}

/// Creates whose reply is lost, and deletes that must not be.
@Suite(.sessions, .serialized)
struct ProtectedTests {
    /// A session whose replies are lost until its connection is cut.
    private struct Deafened {
        let zk: ZooKeeper
        let proxy: Proxy
        let server: TestServer

        /// As another session sees it.
        func waitUntilCreated() async throws {
            try await ZooKeeper.withSession(server.connectString) { observer in
                try await eventually("the create is done") {
                    (try? await observer.getChildren("/lock").count) == 1
                }
            }
        }

        func cut() {
            proxy.isMute.store(false, ordering: .relaxed)
            proxy.cut()
        }
    }

    private func withLostReplies(_ body: (Deafened) async throws -> Void) async throws {
        try await withTestServer { server in
            let proxy = try await Proxy.start(to: server.servers)
            try await ZooKeeper.withSession(proxy.address + "\(server.root)") { zk in
                try await zk.create("/lock")
                proxy.isMute.store(true, ordering: .relaxed)
                try await body(Deafened(zk: zk, proxy: proxy, server: server))
            }
            await proxy.stop()
        }
    }

    @Test func `a sequential node whose reply is lost is found by its id`() async throws {
        try await withLostReplies { deafened in
            let zk = deafened.zk
            let id = ProtectionID()
            let task = Task {
                try await zk.createProtected(
                    "/lock/lock-", "me", mode: .ephemeralSequential, id: id)
            }
            try await deafened.waitUntilCreated()
            deafened.cut()
            let node = try await task.value
            #expect(node.path == "/lock/_c_\(id)-lock-0000000000")
            #expect(try await zk.getChildren("/lock") == [node.path.lastComponent])
            #expect(try await zk.getData(node.path).text == "me")
            #expect(try await zk.exists(node.path) == node.stat)
            #expect(node.stat.ephemeralOwner == zk.sessionID.rawValue)
        }
    }

    @Test func `a name that already contains the protection id gets no prefix`() async throws {
        try await withTestServer { server in
            try await ZooKeeper.withSession(server.connectString) { zk in
                let id = ProtectionID()
                let node = try await zk.createProtected(
                    "/\(id.hexadecimal)__lock__", mode: .persistentSequential, id: id)
                #expect(node.path == "/\(id.hexadecimal)__lock__0000000000")
                #expect(try await zk.findProtected(id, in: "/").map(\.path) == [node.path])
                #expect(try await zk.findProtected(ProtectionID(), in: "/").isEmpty)
                #expect(try await zk.findProtected(id, in: "/none").isEmpty)
            }
        }
    }

    @Test func `an ephemeral node whose reply is lost is found by its session`() async throws {
        try await withLostReplies { deafened in
            let zk = deafened.zk
            let task = Task { try await zk.createProtected("/lock/member", mode: .ephemeral) }
            try await deafened.waitUntilCreated()
            deafened.cut()
            let node = try await task.value
            #expect(node.path == "/lock/member")
            #expect(try await zk.exists("/lock/member") == node.stat)
        }
    }

    @Test func `a preexisting node is not mistaken for a create with a lost reply`() async throws {
        try await withTestServer { server in
            let proxy = try await Proxy.start(to: server.servers)
            try await ZooKeeper.withSession(proxy.address + "\(server.root)") { zk in
                try await zk.create("/ours", mode: .ephemeral)
                try await ZooKeeper.withSession(server.connectString) { other in
                    try await other.create("/theirs", mode: .ephemeral)
                    for path: Path in ["/ours", "/theirs"] {
                        // The request gets through, its reply does not.
                        proxy.cutAfter.store(1, ordering: .relaxed)
                        let error = await failure { () throws(ClientError) in
                            try await zk.createProtected(path, mode: .ephemeral)
                        }
                        #expect(error?.refusal == .nodeExists)
                    }
                }
            }
            await proxy.stop()
        }
    }

    @Test func `a cancelled protected create still returns the created node`() async throws {
        try await withLostReplies { deafened in
            let zk = deafened.zk
            let task = Task {
                try await zk.createProtected("/lock/lock-", mode: .ephemeralSequential)
            }
            try await deafened.waitUntilCreated()
            task.cancel()
            deafened.cut()
            let node = try await task.value
            let cleanup = Task {
                withUnsafeCurrentTask { $0?.cancel() }
                try await zk.deleteGuaranteed(node.path)
                try await zk.deleteGuaranteed(node.path)
            }
            try await cleanup.value
            #expect(try await zk.getChildren("/lock").isEmpty)
        }
    }

    @Test func `a delete is repeated until a server has answered`() async throws {
        try await withTestServer { server in
            let proxy = try await Proxy.start(to: server.servers)
            try await ZooKeeper.withSession(proxy.address + "\(server.root)") { zk in
                try await zk.create("/a", mode: .ephemeral)
                proxy.close()
                let task = Task { try await zk.deleteGuaranteed("/a") }
                try await eventually("suspended") { zk.state == .suspended }
                proxy.open()
                try await task.value
                #expect(try await zk.exists("/a") == nil)
            }
            await proxy.stop()
        }
    }

    @Test func `a protected create must be ephemeral or sequential`() async throws {
        let zk = try ZooKeeper("127.0.0.1:1")
        for mode: CreateMode in [.persistent, .container, .persistentWithTTL] {
            let error = await failure { () throws(ClientError) in
                try await zk.createProtected("/a", mode: mode)
            }
            #expect(error?.code == .invalidArgument)
        }
    }

    @Test func `ids are random UUIDs that begin with a letter`() {
        let ids = (0..<100).map { _ in ProtectionID() }
        #expect(Set(ids).count == 100)
        for id in ids {
            let form = /[a-f][0-9a-f]{7}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/
            #expect(id.description.wholeMatch(of: form) != nil)
            #expect(id.description.filter { $0 != "-" } == id.hexadecimal)
            #expect(id.isIn("_c_\(id)-lock-0000000001") && id.isIn("\(id.hexadecimal)__lock__0"))
        }
    }
}
