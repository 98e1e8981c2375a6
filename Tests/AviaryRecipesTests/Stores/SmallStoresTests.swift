import AviaryClient
import AviaryRecipes
import AviaryTesting
import Synchronization
import TestSupport
import Testing

@Suite(.sessions)
struct WeightedPlacementTests {
    /// The same numbers in each run.
    private struct Dice: RandomNumberGenerator {
        var state: UInt64 = 7

        mutating func next() -> UInt64 {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return (state >> 32) ^ (state << 32)
        }
    }

    @Test func `places are chosen in proportion to their weights`() {
        let placement = WeightedPlacement([("a", 1), ("b", 1), ("c", 8), ("never", 0)])
        var dice = Dice()
        var counts: [String: Int] = [:]
        for _ in 0..<10_000 { counts[placement.choose(using: &dice) ?? "", default: 0] += 1 }
        #expect(Set(counts.keys) == ["a", "b", "c"])
        #expect((7500...8500).contains(counts["c"] ?? 0))
        #expect((800...1200).contains(counts["a"] ?? 0))
    }

    @Test func `the current place is kept unless its weight is zero`() {
        let placement = WeightedPlacement([("a", 1), ("b", 0)])
        #expect((0..<10).allSatisfy { _ in placement.choose(keeping: "a") == "a" })
        #expect(placement.choose(keeping: "b") == "a")
        #expect(WeightedPlacement<String>([]).choose() == nil)
    }
}

@Suite(.sessions, .timeLimit(.minutes(5)))
struct SmallStoresTests {
    @Test func `a status is written only when it changes`() async throws {
        try await withSession { _, zk in
            let reads = Atomic(0)
            try await PersistentNode.withNode(zk, at: "/status") { [zk] node in
                try await withTask {
                    try await node.publish(every: .milliseconds(5)) {
                        let read = reads.add(1, ordering: .relaxed).newValue
                        return read < 10 ? "starting" : "running"
                    }
                } _: { _ in
                    try await eventually("the status is read 20 times") {
                        reads.load(ordering: .relaxed) >= 20
                    }
                    let status = try await zk.getData("/status")
                    #expect(status.text == "running" && status.stat.version == 2)
                }
            }
        }
    }

    @Test func `a guard cancels its body when a read-only session is replaced`() async throws {
        let settings = ["readonlymode.enabled": "true"]
        try await TestingEnsemble.withEnsemble(settings: settings) { ensemble in
            for member in ensemble.members.dropFirst() { await member.stop() }
            var configuration = ClientConfiguration()
            configuration.allowsReadOnly = true
            let servers = ensemble.connectString
            try await ZooKeeper.withSession(servers, configuration: configuration) { zk in
                try await eventually("the session is read-only") { zk.state == .readOnly }
                let (hasStarted, hasEnded) = (Kept(false), Kept(false))
                try await withTask {
                    defer { hasEnded.withLock { $0 = true } }
                    try await SessionGuard(zk).run {
                        hasStarted.withLock { $0 = true }
                        try await untilCancelled()
                    }
                } _: { task in
                    try await eventually("the body has started") { hasStarted.value }
                    for member in ensemble.members.dropFirst() { try await member.restart() }
                    try await ensemble.waitUntilServing()
                    try await eventually("the guard has ended in state \(zk.state)") {
                        hasEnded.value
                    }
                    await #expect(
                        throws: SessionGuard.Loss.sessionOver(ClientError(.sessionExpired))
                    ) { try await task.value }
                }
            }
        }
    }
}
