import AviaryClient
import AviaryRecipes
import TestSupport
import Testing

/// How a lock goes from its holder to the next in line.
@Suite(.sessions, .serialized)
struct HandoverTests {
    /// One holds, and another waits as the next.
    private struct Pair {
        let holder: ZooKeeper
        /// Has the lock's node in the end.
        let next: Task<Path, any Error>
        /// Makes the holder give the lock back.
        let release: () -> Void
    }

    private func withPair(_ tap: Wiretap, _ body: (Pair) async throws -> Void) async throws {
        try await LockBench.run { bench in
            try await bench.withSession { holder in
                try await bench.withSession(tap: tap) { zk in
                    let lock = Lock(holder, at: "/lock")
                    let (gate, opener) = AsyncStream.makeStream(of: Void.self)
                    let first = Task { try await lock.withLock { _ in for await _ in gate {} } }
                    try await eventually("one holds") { try await lock.contenders().count == 1 }
                    let next = Task {
                        try await Lock(zk, at: "/lock").withLock { grant in
                            let stat = try await holder.exists(grant.node)
                            #expect(stat != nil)
                            return grant.node
                        }
                    }
                    try await eventually("the other watches its node") {
                        tap.counts.requests.count { $0 == .getData } == 2
                    }
                    // The watch is set when what was asked later is answered.
                    _ = try await zk.exists("/lock")
                    tap.reset()
                    try await body(Pair(holder: holder, next: next) { opener.finish() })
                    try await first.value
                }
            }
        }
    }

    @Test func `the next waiter acquires the lock without another request`() async throws {
        let tap = Wiretap()
        try await withPair(tap) { pair in
            pair.release()
            _ = try await pair.next.value
            #expect(tap.counts.requests == [.delete])
        }
    }

    @Test func `the next waiter queues again if its node is deleted`() async throws {
        let tap = Wiretap()
        try await withPair(tap) { pair in
            let waiting = try await pair.holder.getChildren("/lock").max {
                $0.suffix(10) < $1.suffix(10)
            }
            let node = "/lock" / (try #require(waiting))
            try await pair.holder.delete(node)
            pair.release()
            #expect(try await pair.next.value != node)
        }
    }
}
