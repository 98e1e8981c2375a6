import AviaryClient
import AviaryRecipes
import MidoNetStorage

/// Decides which host runs which container. One node of the cluster does it; its successor finds in the
/// containers themselves what it had decided, and moves nothing that runs.
struct ContainerScheduler {
    let zk: ZooKeeper
    let node: String
    let root: Path
    var limits = ContainerPlacement.Limits()
    var report: @Sendable (String) -> Void = { _ in }

    var latch: LeaderLatch {
        LeaderLatch(zk, at: root / "containers" / "leader-latch", id: node)
    }

    private struct Memory {
        var placements: [String: ContainerPlacement] = [:]
        /// Containers that were moved, each with its last change before that.
        var moved: [String: Zxid] = [:]
    }

    /// Runs until the task is cancelled or the session over.
    func run() async throws {
        try await zk.withRetries(.includingLostLocks) {
            try await latch.run { grant in
                report("\(node) starts the container scheduler")
                defer { report("\(node) stops the container scheduler") }
                var memory = Memory()
                try await ClusterView.withView(zk, root: root) { view in
                    try await view.follow {
                        try await place(view, &memory, grant)
                    }
                }
            }
        }
    }

    /// - Returns: when to look again at the latest.
    private func place(
        _ view: ClusterView, _ memory: inout Memory, _ grant: Grant
    ) async throws -> ContinuousClock.Instant? {
        // The next decisions build on the last, so those have to be seen first.
        let containers = view.nodes(of: ServiceContainer.self)
        if containers.contains(where: { memory.moved[$0.object.id] == $0.node.stat.mzxid }) {
            return nil
        }
        memory.moved = [:]
        var hosts = ContainerHosts(view, containers.map(\.object))
        var placements: [String: ContainerPlacement] = [:]
        for (var container, node) in containers {
            var placement = memory.placements[container.id] ?? ContainerPlacement(limits: limits)
            let host = placement.look(hosts.sight(of: container), at: .now)
            placements[container.id] = placement
            guard host != container.host else { continue }
            if let host { hosts.loads[host, default: 0] += 1 }
            container.host = host
            let text = String(decoding: try Codec.json.encode(container), as: UTF8.self)
            if try await zk.replace(node, with: text, at: node.path, while: grant) {
                memory.moved[container.id] = node.stat.mzxid
            }
        }
        memory.placements = placements
        return placements.values.compactMap(\.next).min()
    }
}

/// The hosts that run containers, at one moment.
private struct ContainerHosts {
    /// How many containers each has.
    var loads: [String: Int]
    private let capacities: [String: ContainerCapacity]
    private let view: ClusterView

    init(_ view: ClusterView, _ containers: [ServiceContainer]) {
        self.view = view
        loads = Dictionary(grouping: containers.compactMap(\.host)) { $0 }.mapValues(\.count)
        let capacities = view.namespaces.map { host in
            (host, view.state(.container, of: Host.typeName, host, by: host))
        }
        self.capacities = Dictionary(uniqueKeysWithValues: capacities)
            // What cannot be read is not there.
            .compactMapValues { try? $0.map { try Codec.json.decode($0.data) } }
    }

    func sight(of container: ServiceContainer) -> ContainerPlacement.Sight {
        var sight = ContainerPlacement.Sight(host: container.host) { excluded in
            choose(container, excluded)
        }
        if let host = container.host {
            sight.isHostThere = capacities[host] != nil
            sight.isRunning = view.status(of: container)?.code == .running
        }
        return sight
    }

    private func choose(_ container: ServiceContainer, _ excluded: Set<String>) -> String? {
        let weights = capacities.filter {
            !excluded.contains($0.key) && isAllowed($0.key, container)
        }
        .map { host, capacity in
            let isFull = capacity.quota.map { loads[host] ?? 0 >= $0 } ?? false
            return (place: host, weight: isFull ? 0 : capacity.weight)
        }
        guard container.policy == .leastLoaded else { return WeightedPlacement(weights).choose() }
        return weights.filter { $0.weight > 0 }
            .min { loads[$0.place] ?? 0 < loads[$1.place] ?? 0 }?.place
    }

    private func isAllowed(_ host: String, _ container: ServiceContainer) -> Bool {
        if !container.hosts.isEmpty, !container.hosts.contains(host) { return false }
        if let command = container.command, capacities[host]?.commands?.contains(command) != true {
            return false
        }
        return container.ports.isEmpty
            || container.ports.contains {
                view.state(.active, of: Port.typeName, $0, by: host) != nil
            }
    }
}
