import AviaryClient
import AviaryRecipes
import TestSupport
import Testing

/// Nobody is left in line who does not wait any more.
@Suite(.sessions, .serialized)
struct AbandonedWaitTests {
    typealias Recipe =
        @Sendable (ZooKeeper, @escaping @Sendable () async -> Void) async throws -> Void

    private static let recipes: [Recipe] = [
        { zk, work in try await Lock(zk, at: "/a").withLock { _ in await work() } },
        { zk, work in
            try await Lock(zk, at: "/a", layout: .both).withLock { _ in await work() }
        },
        { zk, work in try await ReadWriteLock(zk, at: "/a").withWriteLock { _ in await work() } },
        { zk, work in
            try await ReadWriteLock(zk, at: "/a", layout: .both).withWriteLock { _ in
                await work()
            } thenRead: { _, _ in
                await work()
            }
        },
        { zk, work in
            try await Semaphore(zk, at: "/a", limit: .fixed(1)).withLease { _ in await work() }
        },
        { zk, work in try await LockSet(zk, at: ["/a", "/b"]).withLocks { _ in await work() } },
        { zk, work in try await LeaderLatch(zk, at: "/a").run { _ in await work() } },
    ]

    @Test(arguments: recipes.indices, [true, false])
    func `cancellation at any step leaves no ephemeral node`(
        recipe: Int, isContended: Bool
    ) async throws {
        let recipe = Self.recipes[recipe]
        try await LockBench.run { bench in
            try await bench.withSession { observer in
                let (gate, opener) = AsyncStream.makeStream(of: Void.self)
                let isHeld = Kept(false)
                let holder = Task {
                    guard isContended else { return }
                    try await recipe(observer) {
                        isHeld.withLock { $0 = true }
                        for await _ in gate {}
                    }
                }
                try await eventually("the holder holds") { isHeld.value || !isContended }
                for step in 0..<16 {
                    let tap = Wiretap()
                    try await bench.withSession(tap: tap) { zk in
                        try await zk.sync()
                        tap.allow(step)
                        let hasEnded = Kept(false)
                        let task = Task {
                            defer { hasEnded.withLock { $0 = true } }
                            try await recipe(zk) {}
                        }
                        if isContended {
                            // A blocked waiter gives no signal. Cancelling it earlier is valid too.
                            try await Task.sleep(for: .milliseconds(15))
                        } else {
                            try await eventually("a reply is kept, or all is done") {
                                tap.isKeeping || hasEnded.value
                            }
                        }
                        task.cancel()
                        try await Task.sleep(for: .milliseconds(5))
                        tap.letGo()
                        _ = await task.result
                        let left = try await zk.getEphemerals()
                        #expect(left.isEmpty, "after \(step) replies")
                    }
                }
                opener.finish()
                try await holder.value
                #expect(try await observer.getEphemerals().isEmpty)
            }
        }
    }

    @Test(arguments: recipes.indices)
    func `after a disconnect at any step, the body runs and no node is left`(
        recipe: Int
    ) async throws {
        let recipe = Self.recipes[recipe]
        try await LockBench.run { bench in
            guard let server = bench.server else { return }
            for step in 0..<12 {
                let tap = Wiretap()
                let count = Kept(0)
                try await bench.withSession(tap: tap) { zk in
                    try await zk.sync()
                    tap.allow(step)
                    let hasEnded = Kept(false)
                    let task = Task {
                        defer { hasEnded.withLock { $0 = true } }
                        try await recipe(zk) { count.withLock { $0 += 1 } }
                    }
                    try await eventually("a reply is kept, or all is done") {
                        tap.isKeeping || hasEnded.value
                    }
                    try server.cutOff(zk.sessionID)
                    // What was kept is lost with its connection.
                    try await eventually("it is noticed") { zk.state != .connected }
                    tap.letGo()
                    try await task.value
                    let left = try await zk.getEphemerals()
                    #expect(left.isEmpty, "after \(step) replies")
                    #expect(count.value > 0)
                }
            }
        }
    }

    @Test func `a release wakes only one of 200 waiters`() async throws {
        try await LockBench.run { bench in
            let count = 200
            let tap = Wiretap()
            try await bench.withSession { observer in
                let lock = Lock(observer, at: "/lock")
                let (gate, opener) = AsyncStream.makeStream(of: Void.self)
                try await withThrowingTaskGroup(of: Void.self) { group in
                    group.addTask { try await lock.withLock { _ in for await _ in gate {} } }
                    try await eventually("one holds") { try await lock.contenders().count == 1 }
                    for _ in 0..<count {
                        group.addTask {
                            try await bench.withSession(tap: tap) { zk in
                                try await Lock(zk, at: "/lock").withLock { _ in }
                            }
                        }
                    }
                    try await eventually("all wait") {
                        tap.counts.requests.count { $0 == .getData } == 2 * count
                    }
                    tap.reset()
                    opener.finish()
                    try await group.waitForAll()
                }
            }
            let counts = tap.counts
            // The next in line hears of it, and who gave the lock back of its own node.
            #expect(counts.events == 2 * count)
            let requests = counts.requests.count { $0 != .closeSession }
            #expect(
                requests <= 3 * count,
                "\(Dictionary(grouping: counts.requests) { $0 }.mapValues(\.count))")
        }
    }
}
