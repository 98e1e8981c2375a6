import AviaryClient
import AviaryRecipes
import MidoNetStorage
import Shared

/// Tells load balancers which of their servers are well. Of all hosts that could ask them, one does.
struct HealthMonitor {
    let zk: ZooKeeper
    let host: String
    let root: Path
    var period = Duration.seconds(5)
    /// Whether each pool has a host of its own that asks, rather than one host for all of them.
    var hasHostForEachPool = false
    /// Runs beside the monitor of each pool that has a check port, whose members are then polled more often.
    var checker: (@Sendable (Pool) async throws -> Void)?

    var latch: LeaderLatch { LeaderLatch(zk, at: root / "lb" / "hm-latch", id: host) }

    /// Runs until the task is cancelled or the session over.
    ///
    /// - Parameter isWell: returns a member's health, or nil if that is unknown. Calls end before another
    ///   host can take over.
    func run(_ isWell: @escaping @Sendable (_ pool: Pool, _ member: String) async -> Bool?)
        async throws
    {
        let pools = ObjectStore.topology(zk, root: root).updates(ofAll: Pool.self)
        guard hasHostForEachPool else {
            return try await zk.withRetries(.includingLostLocks) {
                try await latch.run { _ in
                    try await forEach(in: pools) { try await watch($0, isWell) }
                }
            }
        }
        try await forEach(in: pools) { pool in
            let latch = LeaderLatch(zk, at: latch.path / pool.id, id: host)
            try await zk.withRetries(.includingLostLocks) {
                try await latch.run { _ in try await watch(pool, isWell) }
            }
        }
    }

    /// Publishes how each member is: a write when that changes, and nothing left to believe when this host
    /// is gone.
    private func watch(
        _ pool: Pool, _ isWell: @escaping @Sendable (Pool, String) async -> Bool?
    ) async throws {
        try await withThrowingDiscardingTaskGroup { group in
            let checker = pool.checkPort == nil ? nil : checker
            let period = checker == nil ? period : Agent.healthPollInterval
            group.addTask { try await checker?(pool) }
            for member in pool.members {
                let path = root.state(
                    .status, of: "PoolMember", pool.statusID(of: member), by: ClusterView.namespace)
                group.addTask {
                    try await PersistentNode.withNode(zk, at: path, whenTaken: .wait) { node in
                        try await node.publish(every: period) {
                            await isWell(pool, member).map { $0 ? "ACTIVE" : "INACTIVE" } ?? ""
                        }
                    }
                }
            }
        }
    }
}
