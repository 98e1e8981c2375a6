import AviaryClient
import AviaryRecipes
import AviaryTesting
import TestSupport
import Testing

@Suite(.sessions, .timeLimit(.minutes(5)))
struct DistributedQueueTests {
    @Test func `two consumers take each item once, in order`() async throws {
        try await withSessions { _, one, other in
            let queue = DistributedQueue(one, at: "/queues/a")
            let theirs = DistributedQueue(other, at: "/queues/a")
            #expect(try await queue.takeIfAny() == nil)
            async let first = Self.take(60, from: queue)
            async let second = Self.take(60, from: theirs)
            for number in 0..<120 {
                try await queue.put("\(number)")
            }
            let taken = try await [first, second].map { $0.compactMap(Int.init) }
            #expect(taken.allSatisfy { $0 == $0.sorted() })
            #expect(taken.joined().sorted() == Array(0..<120))
            #expect(try await one.childNames("/queues/a").isEmpty)
        }
    }

    @Test func `a consumer keeps waiting across reconnects`() async throws {
        try await withSessions { server, one, other in
            async let item = DistributedQueue(other, at: "/q").take()
            // A queue of its own, because `take` ignores the locks of `withNext`.
            async let safe = DistributedQueue(other, at: "/r").withNext(takenAt: "/taken") { $0 }
            for _ in 0..<3 { try await server.reconnect(other) }
            try await DistributedQueue(one, at: "/q").put("a")
            try await DistributedQueue(one, at: "/r").put("b")
            #expect(try await [item, safe] == ["a", "b"])
        }
    }

    private static func take(
        _ count: Int, from queue: DistributedQueue<String>
    ) async throws -> [String] {
        var items: [String] = []
        while items.count < count { items.append(try await queue.take()) }
        return items
    }

    @Test func `items are framed and named as Curator does it`() async throws {
        try await withSession { _, zk in
            let queue = DistributedQueue(zk, at: "/q", layout: .curator)
            for (item, priority) in [("c", 7), ("b", 0), ("a", -1), ("d", Int32.max)] {
                try await queue.put(item, priority: priority)
            }
            #expect(
                try await zk.getChildren("/q").sorted() == [
                    "queue-0FFFFFFFF0000000002", "queue-1000000000000000001",
                    "queue-1000000070000000000", "queue-17FFFFFFF0000000003",
                ])
            let data = try await zk.getData("/q/queue-1000000000000000001").data
            #expect(data == [0, 1, 0, 1, 1, 0, 0, 0, 1, 0x62, 2])
            #expect(try await queue.items() == ["a", "b", "c", "d"])
            for item in ["a", "b", "c", "d"] { #expect(try await queue.take() == item) }
        }
    }

    @Test func `several items of one node are taken one by one`() async throws {
        try await withSession { _, zk in
            let queue = DistributedQueue(zk, at: "/q", layout: .curator)
            try await zk.create("/q")
            let together: [UInt8] = [
                0, 1, 0, 1, 1, 0, 0, 0, 1, 0x61, 1, 0, 0, 0, 0, 1, 0, 0, 0, 1, 0x62, 2,
            ]
            try await zk.create("/q/queue-", together, mode: .persistentSequential)
            #expect(try await queue.items() == ["a", "", "b"])
            #expect(try await queue.take() == "a")
            #expect(try await queue.withNext(takenAt: "/locks") { $0 } == "")
            #expect(try await queue.take() == "b")
            #expect(try await zk.childNames("/q").isEmpty)
        }
    }

    @Test func `undecodable items and foreign nodes are skipped and kept`() async throws {
        try await withSession { _, zk in
            let queue = DistributedQueue(zk, at: "/q", layout: .curator)
            try await zk.create("/q")
            try await zk.create("/q/stranger", "x")
            try await zk.create("/q/queue-", "raw", mode: .persistentSequential)
            try await queue.put("good")
            #expect(try await queue.take() == "good")
            #expect(try await queue.takeIfAny() == nil)
            async let next = queue.withNext(takenAt: "/locks") { $0 }
            try await queue.put("better")
            #expect(try await next == "better")
            let left = try await zk.childNames("/q").sorted()
            #expect(left == ["queue-0000000001", "stranger"])
        }
    }

    @Test func `an item is redelivered if its consumer throws or expires`() async throws {
        try await withSessions { server, one, other in
            let queue = DistributedQueue(one, at: "/q")
            let theirs = DistributedQueue(other, at: "/q")
            try await queue.put("a")
            struct Failure: Error {}
            await #expect(throws: Failure.self) {
                try await queue.withNext(takenAt: "/taken") { _ in throw Failure() }
            }
            let (begun, begin) = AsyncStream<Void>.makeStream()
            try await withTask {
                defer { begin.finish() }
                try await theirs.withNext(takenAt: "/taken") { _ in
                    begin.finish()
                    try await untilCancelled()
                }
            } _: { lost in
                for await _ in begun {}
                async let item = queue.withNext(takenAt: "/taken") { $0 }
                try await server.expireSession(other.sessionID)
                #expect(try await item == "a")
                let error = await #expect(throws: RecipeError.self) { try await lost.value }
                guard case .lockLost = error else {
                    Issue.record("the body was not told: \(String(describing: error))")
                    return
                }
            }
            let left = try await (one.childNames("/q"), one.childNames("/taken"))
            #expect(left.0.isEmpty && left.1.isEmpty)
        }
    }
}
