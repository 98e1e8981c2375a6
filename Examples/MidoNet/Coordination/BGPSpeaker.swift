import AviaryClient
import AviaryRecipes
import MidoNetStorage

/// Runs the BGP daemon of a router's port, and tells all how it is.
struct BGPSpeaker {
    /// What there is to say while the daemon does not answer.
    static let notReady = "BGP daemon is not ready"

    let zk: ZooKeeper
    let host: String
    let root: Path
    let port: String
    var period = Duration.seconds(5)
    /// Before the daemon is asked for the first time.
    var delay = Duration.seconds(2)
    /// How long the daemon goes on when the ensemble is out of reach. Then its neighbours take another
    /// way, since nobody knows any more whether this one is right.
    var grace = Duration.seconds(5)
    /// Whether a status is written again that has not changed. That takes a write each time, and says no
    /// more than that the node is there.
    var repeatsItself = false

    /// Runs until the task is cancelled.
    ///
    /// - Parameters:
    ///   - daemon: runs until its task is cancelled.
    ///   - status: what the daemon says of its neighbours; nil if it does not answer.
    func run(
        daemon: @escaping @Sendable () async throws -> Void,
        status: @escaping @Sendable () async -> String?
    ) async throws {
        try await PersistentNode.withNode(
            zk, at: root.state(.bgp, of: Port.typeName, port, by: host), Array(Self.notReady.utf8),
            whenTaken: .wait
        ) { node in
            var pause = delay
            while !Task.isCancelled {
                do {
                    try await SessionGuard(zk, grace: grace).run { [pause] in
                        try await withThrowingDiscardingTaskGroup { group in
                            group.addTask { try await daemon() }
                            group.addTask {
                                try await Task.sleep(for: pause)
                                try await publish(to: node) { await status() ?? Self.notReady }
                            }
                        }
                    }
                } catch SessionGuard.Loss.graceExpired {
                    try await zk.waitUntilConnected()
                    pause = .zero
                }
            }
        }
    }

    private func publish(
        to node: PersistentNode, _ status: () async -> String
    ) async throws {
        guard repeatsItself else { return try await node.publish(every: period, status) }
        while true {
            try await node.setData(await status())
            try await Task.sleep(for: period)
        }
    }
}
