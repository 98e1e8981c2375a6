import AviaryClient
import AviaryRecipes
import AviaryTesting
import TestSupport
import Testing

@Suite(.sessions, .timeLimit(.minutes(5)))
struct TreeCacheTests {
    @Test func `a cache loads the existing subtree, and reports each change`() async throws {
        try await withSessions { _, one, other in
            for path in ["/a", "/a/b", "/a/b/c", "/z"] { try await one.create(Path(path), path) }
            try await TreeCache.withCache(other, of: "/a") { cache in
                #expect(cache.snapshot.nodes.keys.sorted() == ["/a", "/a/b", "/a/b/c"])
                #expect(cache["/a/b/c"]?.text == "/a/b/c")
                #expect(cache.children(of: "/a").map(\.path) == ["/a/b"])
                var updates = cache.updates.makeAsyncIterator()
                #expect(try await updates.next()?.changes.map(\.kind) == [.added, .added, .added])
                try await one.setData("/a/b", "new")
                let changed = try await updates.next()?.changes
                #expect(changed?.map(\.kind) == [.dataChanged])
                #expect(changed?.first?.old?.text == "/a/b")
                #expect(changed?.first?.new?.text == "new")
                try await one.delete("/a/b/c")
                #expect(try await updates.next()?.changes.map(\.kind) == [.removed])
                try await one.create("/a/b/d")
                #expect(try await updates.next()?.changes.map(\.path) == ["/a/b/d"])
            }
        }
    }

    @Test func `a cache of children omits grandchildren, and creates no root`()
        async throws
    {
        try await withSessions { _, one, other in
            try await TreeCache.withCache(other, of: "/late", extent: .children) { cache in
                #expect(cache.snapshot.nodes.isEmpty)
                #expect(try await one.exists("/late") == nil)
                for path in ["/late", "/late/a", "/late/a/deep", "/late/b"] {
                    try await one.create(Path(path))
                }
                try await cache.updates.waitFor("b is there") {
                    $0.snapshot.nodes["/late/b"] != nil
                }
                #expect(cache.snapshot.nodes.keys.sorted() == ["/late/a", "/late/b"])
            }
        }
    }

    @Test func `a node recreated during a disconnect is reported as replaced`()
        async throws
    {
        try await withSessions { server, one, other in
            try await one.create("/a")
            for name in ["same", "changed", "gone", "replaced"] {
                try await one.create("/a" / name)
            }
            try await TreeCache.withCache(other, of: "/a") { cache in
                var updates = cache.updates.makeAsyncIterator()
                _ = try await updates.next()
                #expect(!cache.isStale)
                try await server.withSessionCutOff(other.sessionID) {
                    let update = try await updates.next()
                    #expect(update?.snapshot.isStale == true && update?.changes == [])
                    try await one.setData("/a/changed", "new")
                    try await one.delete("/a/gone")
                    // The version is the same as before, as is the data.
                    try await one.delete("/a/replaced")
                    try await one.create("/a/replaced")
                    #expect(cache.snapshot.nodes.count == 5)
                }
                var changes: [CacheChange] = []
                while changes.isEmpty, let update = try await updates.next() {
                    changes = update.changes
                }
                #expect(changes.map(\.path) == ["/a/changed", "/a/gone", "/a/replaced"])
                #expect(changes.map(\.kind) == [.dataChanged, .removed, .replaced])
                #expect(!cache.isStale)
            }
        }
    }

    @Test func `when the session has expired the cache is stale and its updates throw`()
        async throws
    {
        try await withSessions { server, one, other in
            try await one.create("/a", "kept")
            try await TreeCache.withCache(other, of: "/a") { cache in
                try await server.expireSession(other.sessionID)
                let error = await #expect(throws: ClientError.self) {
                    for try await _ in cache.updates {}
                }
                #expect(error?.code == .sessionExpired)
                #expect(cache.isStale)
                #expect(cache["/a"]?.text == "kept")
            }
        }
    }

    @Test func `a slow reader gets all changes merged into one update`() async throws {
        try await withSessions { _, one, other in
            try await one.create("/a")
            try await TreeCache.withCache(other, of: "/a") { cache in
                var updates = cache.updates.makeAsyncIterator()
                _ = try await updates.next()
                for number in 0..<500 { _ = one.submit(.create("/a/\(number)", "\(number)")) }
                for number in 0..<500 { _ = one.submit(.setData("/a/\(number)", "new")) }
                try await cache.updates.waitFor("all is there") { update in
                    update.snapshot.nodes.count == 501
                        && update.snapshot.nodes.values.allSatisfy {
                            $0.path == "/a" || $0.text == "new"
                        }
                }
                let changes = try await updates.next()?.changes ?? []
                #expect(changes.count == 500)
                #expect(changes.allSatisfy { $0.kind == .added && $0.new?.text == "new" })
            }
        }
    }
}
