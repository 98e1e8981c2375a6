import AviaryClient
import AviaryRecipes
import AviaryTesting
import Programs
import Testing

@testable import MidoNet
@testable import MidoNetStorage

struct TopologyLockTests {
    /// A session in which the lock's node is there.
    private func withLock(
        _ body: (TestingServer, ZooKeeper) async throws -> Void
    ) async throws {
        try await TestingServer.withServer { server in
            try await ZooKeeper.withSession(server.connectString) { zk in
                for path in ["/zoom", "/zoom/0", "/zoom/0/locks", "/zoom/0/locks/zoom-topology"] {
                    try await zk.create(Path(path))
                }
                try await zk.create("/topology", "0")
                try await body(server, zk)
            }
        }
    }

    /// A change that would be lost if another came between.
    private func change(_ zk: ZooKeeper, _ grant: Grant?) async throws {
        let number = try await Int(zk.getData("/topology").text) ?? 0
        var multi = Multi()
        grant?.fence(&multi)
        multi.setData("/topology", "\(number + 1)")
        try await zk.multi(multi)
    }

    @Test func `concurrent changes from three instances are serialized`() async throws {
        try await withLock { server, zk in
            try await Fleet.withParts(3, server.connectString) { zk, _, use in
                try await use(TopologyLock(zk: zk, root: "/"))
            } _: { instances in
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for instance in instances {
                        for _ in 0..<20 {
                            group.addTask {
                                try await instance.part.run { grant in
                                    try await change(instance.zk, grant)
                                }
                            }
                        }
                    }
                    try await group.waitForAll()
                }
            }
            #expect(try await zk.getData("/topology").text == "60")
        }
    }

    @Test func `the lock applies only if its node exists, and waiting times out`() async throws {
        try await withLock { server, zk in
            let lock = TopologyLock(zk: zk, root: "/", timeout: .milliseconds(50))
            try await zk.delete(lock.path)
            try await lock.run { grant in
                #expect(grant == nil)
                try await lock.run { #expect($0 == nil) }
                try await zk.create(lock.path)
            }
            try await ZooKeeper.withSession(server.connectString) { other in
                let others = TopologyLock(zk: other, root: "/")
                try await others.run { grant in
                    #expect(grant != nil)
                    await #expect(throws: RecipeError.timedOut) {
                        try await lock.run { try await change(zk, $0) }
                    }
                }
            }
            #expect(try await zk.getData("/topology").text == "0")
        }
    }

    @Test func `a lock holder that was cut off for too long cannot commit`() async throws {
        try await withLock { server, zk in
            let (begun, begin) = AsyncStream<Void>.makeStream()
            let (gone, go) = AsyncStream<Void>.makeStream()
            try await Fleet.withHosts(1, server.connectString, timeout: .seconds(4)) { slow, _ in
                // If the session ends before the lock is taken, the test must fail and not hang.
                defer { begin.finish() }
                let lock = TopologyLock(zk: slow, root: "/")
                do {
                    try await lock.run { grant in
                        begin.finish()
                        // It does not notice that it was cancelled.
                        await Task { for await _ in gone {} }.value
                        await #expect(throws: ClientError.self) {
                            try await Task { try await change(slow, grant) }.value
                        }
                    }
                    Issue.record("the lock was lost, and nobody was told")
                } catch is RecipeError {}
            } _: { sessions in
                for await _ in begun {}
                try await server.withSessionCutOff(sessions[0].sessionID) {
                    try await TopologyLock(zk: zk, root: "/").run { try await change(zk, $0) }
                }
                go.finish()
                try await eventually("it knows") { sessions[0].state.isFinal }
            }
            #expect(try await zk.getData("/topology").text == "1")
        }
    }

    @Test func `a Curator lease blocks the lock until it is released`() async throws {
        try await withLock { _, zk in
            var lock = TopologyLock(zk: zk, root: "/", timeout: .milliseconds(50))
            let lease = lock.path / "leases" / "_c_9b1deb4d-3b7d-4bad-9bdd-2b0d7b3dcb6d-lease-"
            for path in [lock.path / "locks", lock.path / "leases"] { try await zk.create(path) }
            let node = try await zk.create(lease, mode: .ephemeralSequential)
            await #expect(throws: RecipeError.timedOut) { try await lock.run { _ in } }
            try await zk.delete(node.path)
            lock.timeout = .seconds(30)
            try await lock.run { #expect($0 != nil) }
        }
    }
}
