import AviaryClient
import AviaryRecipes
import TestSupport
import Testing

/// What the documentation says that each recipe costs.
@Suite(.sessions, .serialized)
struct CostTests {
    private static let writes: Set<OpCode> = [
        .create, .create2, .createContainer, .createTTL, .delete, .setData, .multi,
    ]

    private struct Cost: Equatable {
        var writes = 0
        var reads = 0
        var events = 0
    }

    /// What a session says and hears while it does something, on parents that are there.
    private static func cost(
        of work: @escaping @Sendable (ZooKeeper) async throws -> Void,
        while others: @escaping @Sendable (ZooKeeper) async throws -> Void = { _ in }
    ) async throws -> Cost {
        var cost = Cost()
        let settings = ["znode.container.checkIntervalMs": "600000", "maxSessionTimeout": "600000"]
        try await LockBench.run(settings: settings) { bench in
            try await bench.withSession { other in
                try await other.create("/a")
                let tap = Wiretap()
                // So long that no periodic confirmation of a grant is counted, even on a slow machine.
                try await bench.withSession(timeout: .seconds(600), tap: tap) { zk in
                    tap.reset()
                    try await withThrowingTaskGroup(of: Void.self) { group in
                        group.addTask { try await work(zk) }
                        try await others(other)
                        try await group.waitForAll()
                    }
                    let counts = tap.counts
                    cost.writes = counts.requests.count(where: writes.contains)
                    cost.reads = counts.requests.count - cost.writes
                    cost.events = counts.events
                }
            }
        }
        return cost
    }

    @Test func `joining and leaving a group costs two writes and at most one event`() async throws {
        let cost = try await Self.cost { zk in
            try await MemberGroup(zk, at: "/a").withMembership("me") { _ in try await zk.sync() }
        }
        // The body's sync, the watch and its removal, and the check of the owner before the delete.
        #expect(cost.writes == 2 && cost.reads <= 1 + 2 + 2 && cost.events <= 1)
    }

    @Test func `a change of a map is one event and no request`() async throws {
        let cost = try await Self.cost { zk in
            try await ReplicatedMap<Int, Int>.withMap(zk, at: "/a") { map in
                try await map.updates.waitFor("all are there") { _ in map.entries.count == 100 }
            }
        } while: { other in
            for key in 0..<100 { try await other.create("/a/\(key),1,0000000001") }
        }
        #expect(cost.writes == 0 && cost.events <= 100)
        // The watch and its end, and the list.
        #expect(cost.reads <= 3)
    }

    @Test func `a change of a cache is one event and one read`() async throws {
        let cost = try await Self.cost { zk in
            try await TreeCache.withCache(zk, of: "/a") { cache in
                try await cache.updates.waitFor("all are there") { $0.snapshot.nodes.count == 101 }
            }
        } while: { other in
            for number in 0..<100 { try await other.create("/a/\(number)") }
        }
        #expect(cost.writes == 0 && cost.events <= 100 && cost.reads <= 205)
    }

    @Test func `an id costs a write for each block`() async throws {
        let cost = try await Self.cost { zk in
            let ids = IDBlocks(SharedCounter(zk, at: "/a/ids"), size: 100)
            for _ in 0..<1000 { _ = try await ids.next() }
        }
        #expect(cost.writes == 10 && cost.reads == 10 && cost.events == 0)
    }

    @Test func `tasks that wait for an id share one block`() async throws {
        let cost = try await Self.cost { zk in
            let ids = IDBlocks(SharedCounter(zk, at: "/a/ids"))
            try await withThrowingDiscardingTaskGroup { group in
                for _ in 0..<300 { group.addTask { _ = try await ids.next() } }
            }
        }
        #expect(cost == Cost(writes: 1, reads: 1, events: 0))
    }

    @Test func `a consumer lists a backlog once, and still sees an urgent item`() async throws {
        let cost = try await Self.cost { zk in
            let queue = DistributedQueue(zk, at: "/a")
            for number in 0..<50 { try await queue.put("\(number)") }
            for number in 0..<50 { #expect(try await queue.takeIfAny() == "\(number)") }
        }
        #expect(cost == Cost(writes: 100, reads: 51, events: 0))
        try await withSession { _, zk in
            let queue = DistributedQueue(zk, at: "/a", layout: .curator)
            for item in ["first", "second"] { try await queue.put(item, priority: 5) }
            #expect(try await queue.take() == "first")
            try await queue.put("urgent", priority: 1)
            #expect(try await queue.take() == "urgent")
        }
    }

    @Test func `an item is put by one write and taken by another`() async throws {
        let put = try await Self.cost { zk in
            try await DistributedQueue(zk, at: "/a").put("item")
        }
        #expect(put == Cost(writes: 1, reads: 0, events: 0))
        let take = try await Self.cost { zk in
            _ = try await DistributedQueue(zk, at: "/a").take()
        } while: { other in
            try await DistributedQueue(other, at: "/a").put("item")
        }
        #expect(take.writes == 1 && take.events <= 2)
    }

    @Test func `a transaction of objects is one write`() async throws {
        struct Thing: StoredObject { var id: Int }
        let cost = try await Self.cost { zk in
            let store = ObjectStore(zk, at: "/a")
            for id in 0..<10 {
                try await store.transaction { try await $0.create(Thing(id: id)) }
            }
        }
        // The first of its type makes the node above it, and tries again.
        #expect(cost.writes == 10 + 2 && cost.reads == 10 + 1)
    }

    @Test func `fifty readers of an object share one watch and one read`() async throws {
        struct Thing: StoredObject { var id: Int, value = 0 }
        let begun = Kept(0)
        let cost = try await Self.cost { zk in
            let store = ObjectStore(zk, at: "/a")
            try await store.transaction { try await $0.create(Thing(id: 1)) }
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<50 {
                    group.addTask {
                        for try await thing in store.updates(of: Thing.self, 1) {
                            if thing.value == 0 { begun.withLock { $0 += 1 } }
                        }
                    }
                }
                try await group.waitForAll()
            }
        } while: { other in
            try await eventually("all follow") { begun.value == 50 }
            let store = ObjectStore(other, at: "/a")
            for value in 1...10 {
                try await store.transaction { try await $0.update(Thing(id: 1, value: value)) }
            }
            try await store.transaction { try await $0.delete(Thing.self, 1) }
        }
        // One read for each who begins, then one after each change.
        #expect(cost.events <= 11 && cost.reads <= 50 + 11 + 5)
    }
}
