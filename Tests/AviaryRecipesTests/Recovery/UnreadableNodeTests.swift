import AviaryClient
import AviaryRecipes
import AviaryTesting
import TestSupport
import Testing

@Suite(.sessions, .timeLimit(.minutes(2)))
struct UnreadableNodeTests {
    /// Denies reading, but lets the test change the ACL again.
    private let unreadable = [ACL([.admin, .create], "world", "anyone")]

    @Test func `a provider reports a private instance, and keeps following`() async throws {
        try await withSessions { server, one, other in
            let registry = ServiceRegistry(other, at: "/discovery")
            try await registry.withProvider(of: "web") { provider in
                try await one.create(
                    "/discovery/web/private", acl: unreadable, parents: .persistent)
                try await server.reconnect(other)
                let instance = ServiceInstance("web", id: "new")
                try await ServiceRegistry(one, at: "/discovery").withInstance(instance) { _ in
                    try await provider.updates.waitFor("it knows both") {
                        $0.enabled.map(\.id) == ["new"] && $0.unreadable.count == 1
                    }
                    #expect(!provider.isStale)
                    let listed = try await registry.instances(of: "web")
                    #expect(listed == provider.instances)
                }
            }
        }
    }

    @Test func `a cache finds a node that has become readable`() async throws {
        try await withSession { _, zk in
            try await zk.create("/a/b/c", parents: .persistent)
            try await zk.setACL("/a/b", unreadable)
            try await TreeCache.withCache(zk, of: "/a", unreadable: .skip) { cache in
                #expect(cache.unreadable == ["/a/b"] && cache.snapshot.nodes.count == 1)
                try await zk.setACL("/a/b", ACL.openToAll)
                try await cache.updates.waitFor("it is complete") {
                    $0.snapshot.nodes.count == 3 && $0.snapshot.unreadable.isEmpty
                }
            }
        }
    }

    @Test func `a map is stale while its root is unreadable, and then catches up`() async throws {
        try await withSessions { server, one, other in
            try await one.create("/map")
            try await ReplicatedMap<Int, Int>.withMap(other, at: "/map") { map in
                try await one.setACL("/map", unreadable)
                try await server.reconnect(other)
                try await one.create("/map/1,2,0000000000")
                try await eventually("it is stale") { map.isStale }
                // Behind the failed reload.
                try await other.sync()
                try await one.setACL("/map", ACL.openToAll)
                try await eventually("it has caught up") { map[1] == 2 && !map.isStale }
            }
        }
    }
}
