import AviaryClient
import AviaryRecipes
import AviaryTesting
import TestSupport
import Testing

@Suite(.sessions, .timeLimit(.minutes(2)))
struct AccessTests {
    private struct Thing: StoredObject { var id: String }

    private func withOwner(
        defaultACL: [ACL], _ body: (_ owner: ZooKeeper, _ stranger: ZooKeeper) async throws -> Void
    ) async throws {
        try await withSession { server, stranger in
            var configuration = ClientConfiguration()
            configuration.credentials = [.digest(user: "app", password: "secret")]
            configuration.defaultACL = defaultACL
            try await ZooKeeper.withSession(server.connectString, configuration: configuration) {
                try await body($0, stranger)
            }
        }
    }

    private func expectPrivate(_ path: Path, _ zk: ZooKeeper) async throws {
        #expect(try await zk.getACL(path).acl.map(\.identity.scheme) == ["digest"], "\(path)")
        for name in try await zk.getChildren(path) { try await expectPrivate(path / name, zk) }
    }

    @Test func `the default ACL applies to every node and parent that recipes create`() async throws
    {
        try await withOwner(defaultACL: ACL.creatorOnly) { zk, _ in
            try await ConfigurationNode(zk, at: "/app/a/value").store("secret")
            try await ReadyConfiguration(zk, at: "/app/b/all").publish(["a": [1]])
            try await DistributedQueue(zk, at: "/app/c/queue").put("item")
            try await SharedCounter(zk, at: "/app/d/count").add(1)
            try await ObjectStore(zk, at: "/app/e").transaction {
                try await $0.create(Thing(id: "1"))
            }
            try await OwnedState(zk, at: "/app/f", namespace: "h").set(
                StateKey("k", .last), of: "T", "1", to: "")
            _ = try await BlockLeases(zk, at: "/app/g").take(from: 0..<1)
            try await MemberGroup(zk, at: "/app/h").withMembership("me") { _ in
                try await Lock(zk, at: "/app/i", layout: .both).withLock { _ in
                    try await expectPrivate("/app", zk)
                }
            }
        }
    }

    @Test func `an explicit ACL replaces the default or extends it`() async throws {
        try await withOwner(defaultACL: ACL.creatorOnly) { zk, _ in
            try await zk.create("/open", acl: ACL.openToAll)
            try await zk.create("/readable", acl: ACL.clientDefault + ACL.readableByAll)
            #expect(try await zk.getACL("/open").acl == ACL.openToAll)
            #expect(
                try await zk.getACL("/readable").acl.map(\.identity.scheme) == ["digest", "world"])
        }
    }

    @Test func `a stranger cannot break a lock that has an ACL`() async throws {
        try await withOwner(defaultACL: ACL.openToAll) { zk, stranger in
            try await Lock(zk, at: "/app/lock", options: LockOptions(acl: ACL.creatorOnly)).withLock
            { grant in
                let error = await #expect(throws: ClientError.self) {
                    try await stranger.delete(grant.node)
                }
                #expect(error?.refusal == .noAuth)
            }
        }
    }

    @Test func `a node that may not be read is an error, not an absence`() async throws {
        try await withOwner(defaultACL: ACL.openToAll) { owner, zk in
            try await ReadyConfiguration(owner, at: "/app").publish(["a": [1], "Thing": [2]])
            try await owner.setACL("/app/Thing", ACL.creatorOnly)
            let reads: [() async throws -> Void] = [
                { _ = try await ReadyConfiguration(zk, at: "/app").snapshot() },
                { _ = try await MemberGroup(zk, at: "/app").members() },
                { _ = try await DistributedQueue(zk, at: "/app/Thing").takeIfAny() },
                { _ = try await ServiceRegistry(zk, at: "/app/Thing").services() },
                { _ = try await ObjectStore(zk, at: "/app").all(Thing.self) },
                { try await TreeCache.withCache(zk, of: "/app") { _ in } },
            ]
            for read in reads {
                let error = await #expect(throws: ClientError.self) { try await read() }
                #expect(error?.refusal == .noAuth)
            }
        }
    }
}
