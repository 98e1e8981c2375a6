import AviaryClient
import AviaryRecipes
import AviaryTesting
import TestSupport
import Testing

/// Nothing is left of what was cancelled.
@Suite(.sessions, .serialized)
struct AbandonmentTests {
    /// What makes ephemeral nodes, and takes them away again.
    private static let recipes: [(String, @Sendable (ZooKeeper) async throws -> Void)] = [
        ("member", { try await MemberGroup($0, at: "/a/g").withMembership("a") { _ in } }),
        ("numbered member", { try await MemberGroup($0, at: "/a/g").withMembership { _ in } }),
        ("double barrier", { try await DoubleBarrier($0, at: "/a/b", count: 1).run {} }),
        ("claim", { try await ExclusiveClaim($0, at: "/a/c").run("me") { _ in } }),
        ("rendezvous", { try await Rendezvous($0, at: "/a/r").whileOpen {} }),
        (
            "instance",
            { try await ServiceRegistry($0, at: "/a/s").withInstance(.init("x")) { _ in } }
        ),
        (
            "map",
            {
                try await ReplicatedMap<Int, Int>.withMap($0, at: "/a/m") { try await $0.put(1, 1) }
            }
        ),
        (
            "block",
            { zk in
                let leases = BlockLeases(zk, at: "/a/n")
                try await leases.release(try await leases.take(from: 0..<1))
            }
        ),
        (
            "state",
            { zk in
                let key = StateKey("active", .last)
                let state = OwnedState(zk, at: "/a/o", namespace: "h")
                do {
                    try await state.set(key, of: "Port", "1", to: "up")
                } catch {
                    // What may have been said is taken back by whoever says it.
                    try await Task { try await state.remove(key, of: "Port", "1") }.value
                    throw error
                }
                try await Task { try await state.remove(key, of: "Port", "1") }.value
            }
        ),
        (
            "configuration",
            { try await ReadyConfiguration($0, at: "/a/f").publish(["a": [1], "b": [2]]) }
        ),
        (
            "barrier",
            { zk in
                let barrier = Barrier(zk, at: "/a/w")
                try await barrier.close()
                try await barrier.open()
                try await barrier.wait()
            }
        ),
        (
            "item",
            { zk in
                let queue = DistributedQueue(zk, at: "/a/q")
                try await queue.put("item")
                try await queue.withNext(takenAt: "/a/t") { _ in }
            }
        ),
    ]

    @Test(arguments: recipes.indices)
    func `cancellation at any step leaves no ephemeral node`(recipe: Int) async throws {
        try await LockBench.run { bench in
            var isDone = false
            for step in 0..<100 where !isDone {
                let tap = Wiretap()
                try await bench.withSession(tap: tap) { zk in
                    try await zk.sync()
                    tap.allow(step)
                    let ended = Kept(false)
                    let task = Task {
                        defer { ended.withLock { $0 = true } }
                        try await Self.recipes[recipe].1(zk)
                    }
                    try await eventually("a reply is kept, or all is done") {
                        tap.isKeeping || ended.value
                    }
                    isDone = ended.value
                    task.cancel()
                    try await Task.sleep(for: .milliseconds(2))
                    tap.letGo()
                    _ = await task.result
                    let left = try await zk.getEphemerals()
                    #expect(left.isEmpty, "\(Self.recipes[recipe].0), after \(step) replies")
                }
            }
            #expect(isDone)
        }
    }

    @Test(arguments: recipes.indices)
    func `a recipe survives a disconnect at any step and leaves no node`(recipe: Int) async throws {
        try await LockBench.run { bench in
            // Only our own server can be told to break a connection.
            guard let server = bench.server else { return }
            var isDone = false
            for step in 0..<100 where !isDone {
                let tap = Wiretap()
                try await bench.withSession(tap: tap) { zk in
                    try await zk.sync()
                    tap.allow(step)
                    let ended = Kept(false)
                    let task = Task {
                        defer { ended.withLock { $0 = true } }
                        try await Self.recipes[recipe].1(zk)
                    }
                    try await eventually("a reply is kept, or all is done") {
                        tap.isKeeping || ended.value
                    }
                    isDone = ended.value
                    try server.cutOff(zk.sessionID)
                    // What was kept is lost with its connection.
                    try await eventually("it is noticed") { zk.state != .connected }
                    tap.letGo()
                    let name = Self.recipes[recipe].0
                    do {
                        try await task.value
                    } catch {
                        Issue.record("\(name), after \(step) replies: \(error)")
                    }
                    try await zk.waitUntilConnected()
                    let left = try await zk.getEphemerals()
                    #expect(left.isEmpty, "\(name), after \(step) replies")
                }
            }
            #expect(isDone)
        }
    }
}
