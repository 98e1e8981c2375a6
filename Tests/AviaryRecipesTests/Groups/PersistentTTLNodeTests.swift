import AviaryClient
import AviaryRecipes
import AviaryTesting
import Testing

@Suite(.timeLimit(.minutes(5)))
struct PersistentTTLNodeTests {
    @Test func `a node outlives its owner by its time to live, and not longer`() async throws {
        try await withSessions { _, one, other in
            let node = PersistentTTLNode(one, at: "/state/a", ttl: .seconds(2))
            try await TreeCache.withCache(other, of: "/state/a") { cache in
                try await withTask {
                    try await node.run([1, 2])
                } _: { _ in
                    try await cache.updates.waitFor("it is there") {
                        $0.snapshot.nodes["/state/a/touch"] != nil
                    }
                    // Longer than both would live without being touched.
                    for version in 1...3 as ClosedRange<Int32> {
                        try await cache.updates.waitFor("it is touched") {
                            $0.snapshot.nodes["/state/a/touch"]?.stat.version ?? 0 >= version
                        }
                    }
                    #expect(cache["/state/a"]?.data == [1, 2])
                    #expect(cache["/state/a"]?.stat.version == 0)
                }
                #expect(cache["/state/a"] != nil)
                try await cache.updates.waitFor("it has gone") { $0.snapshot.nodes.isEmpty }
            }
        }
    }
}
