import AviaryClient
import AviaryRecipes
import TestSupport
import Testing

/// How many a semaphore and a set of locks let in.
@Suite(.sessions, .serialized)
struct SemaphoreTests {
    private func mostAtOnce(_ semaphores: [Semaphore], _ rounds: Int) async throws -> Int {
        let inside = Kept<(now: Int, most: Int)>((0, 0))
        try await withThrowingTaskGroup(of: Void.self) { group in
            for semaphore in semaphores {
                group.addTask {
                    for _ in 0..<rounds {
                        try await semaphore.withLease { _ in
                            inside.withLock { inside in
                                inside.now += 1
                                inside.most = max(inside.most, inside.now)
                            }
                            try await eventually("three are in") { inside.value.most >= 3 }
                            inside.withLock { $0.now -= 1 }
                        }
                    }
                }
            }
            try await group.waitForAll()
        }
        return inside.withLock { $0.most }
    }

    @Test func `a semaphore admits holders up to its limit`() async throws {
        try await LockBench.run { bench in
            try await bench.withSession { zk in
                try await bench.withSession { other in
                    let semaphores = [zk, other, zk, other, zk].map {
                        Semaphore($0, at: "/semaphore", limit: .fixed(3))
                    }
                    let most = try await mostAtOnce(semaphores, 4)
                    #expect(most == 3)
                    #expect(try await zk.childNames("/semaphore/leases").isEmpty)
                    #expect(try await zk.childNames("/semaphore/locks").isEmpty)
                }
            }
        }
    }

    @Test func `raising a shared limit admits a waiter`() async throws {
        try await LockBench.run { bench in
            try await bench.withSession { zk in
                try await zk.create("/limit", [0, 0, 0, 1])
                let semaphore = Semaphore(zk, at: "/semaphore", limit: .shared("/limit"))
                try await semaphore.withLease { _ in
                    await #expect(throws: RecipeError.timedOut) {
                        try await semaphore.withLease(timeout: .zero) { _ in }
                    }
                    async let second: Void = semaphore.withLease { _ in }
                    try await eventually("the second waits") {
                        try await zk.getChildren("/semaphore/leases").count == 2
                    }
                    try await zk.setData("/limit", [0, 0, 0, 2])
                    try await second
                    #expect(try await semaphore.holders().count == 1)
                }
                try await zk.setData("/limit", "1000000")
                await #expect(throws: RecipeError.self) {
                    try await semaphore.withLease { _ in }
                }
            }
        }
    }

    @Test func `a path with another semaphore's leases is refused`() async throws {
        try await LockBench.run { bench in
            try await bench.withSession { zk in
                try await zk.create("/semaphore")
                try await zk.create("/semaphore/8ad1f1ae5f1c4b0e9c463a3b2d6e1f00")
                await #expect(throws: RecipeError.self) {
                    try await Semaphore(zk, at: "/semaphore", limit: .fixed(1)).withLease { _ in }
                }
                #expect(try await zk.getChildren("/semaphore").count == 1)
            }
        }
    }

    @Test func `overlapping lock sets exclude each other without deadlock`() async throws {
        try await LockBench.run { bench in
            try await bench.withSession { zk in
                try await bench.withSession { other in
                    let sets = [
                        LockSet(zk, at: ["/b", "/a", "/c"]), LockSet(other, at: ["/c", "/b"]),
                        LockSet(other, at: ["/a", "/c"]),
                    ]
                    let inside = Kept<Set<Path>>([])
                    try await withThrowingTaskGroup(of: Void.self) { group in
                        for set in sets {
                            group.addTask {
                                for _ in 0..<10 {
                                    try await set.withLocks { grants in
                                        #expect(grants.keys.sorted() == set.paths)
                                        for path in set.paths {
                                            #expect(inside.withLock { $0.insert(path).inserted })
                                        }
                                        await Task.yield()
                                        inside.withLock { $0.subtract(set.paths) }
                                    }
                                }
                            }
                        }
                        try await group.waitForAll()
                    }
                }
            }
        }
    }

    @Test func `a lock set releases all locks if one times out or is lost`() async throws {
        try await LockBench.run { bench in
            try await bench.withSession { zk in
                try await bench.withSession { other in
                    try await Lock(other, at: "/b").withLock { _ in
                        await #expect(throws: RecipeError.timedOut) {
                            try await LockSet(zk, at: ["/a", "/b"]).withLocks(
                                timeout: .milliseconds(50)
                            ) { _ in }
                        }
                        try await eventually("the first lock is released") {
                            try await zk.childNames("/a").isEmpty
                        }
                    }
                    await #expect(throws: RecipeError.self) {
                        try await LockSet(zk, at: ["/a", "/b"]).withLocks { grants in
                            let lost = try #require(grants["/a"])
                            try await other.delete(lost.node)
                            try await Task.sleep(for: .seconds(60))
                        }
                    }
                    #expect(try await zk.childNames("/b").isEmpty)
                }
            }
        }
    }

    @Test func `a timeout of zero fails only if no lease is free`() async throws {
        try await withSession { _, zk in
            let semaphore = Semaphore(zk, at: "/s", limit: .fixed(10))
            let holding = Kept(0)
            try await withThrowingTaskGroup(of: Void.self) { group in
                defer { group.cancelAll() }
                for _ in 0..<10 {
                    group.addTask {
                        try await semaphore.withLease(timeout: .zero) { _ in
                            holding.withLock { $0 += 1 }
                            try await untilCancelled()
                        }
                    }
                }
                try await eventually("all hold") { holding.value == 10 }
                group.addTask { try await semaphore.withLease { _ in } }
                try await eventually("one waits") {
                    try await zk.childNames("/s/leases").count == 11
                }
                #expect(
                    try await semaphore.holders().map(\.isHolding)
                        == Array(repeating: true, count: 10))
                await #expect(throws: RecipeError.timedOut) {
                    try await semaphore.withLease(timeout: .zero) { _ in }
                }
            }
        }
    }
}
