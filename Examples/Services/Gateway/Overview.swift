import AviaryClient
import AviaryRecipes
import Daemons
import Shared

/// The gateways and replicas that are up, as every process shows them.
struct Overview {
    let gateways: TreeCache
    let configurations: TreeCache
    let replicas: TreeCache

    /// Shows them until the task is cancelled.
    ///
    /// - Parameter services: are listed even if they are not configured.
    static func show(_ zk: ZooKeeper, services: [String]) async throws {
        try await TreeCache.withCache(zk, of: GatewaySystem.election) { gateways in
            try await TreeCache.withCache(zk, of: GatewaySystem.configurations) { configurations in
                try await TreeCache.withCache(zk, of: GatewaySystem.services) { replicas in
                    let overview = Overview(
                        gateways: gateways, configurations: configurations, replicas: replicas)
                    var screen = Screen()
                    while true {
                        screen.show(overview.lines(services))
                        try await Task.sleep(for: .milliseconds(250))
                    }
                }
            }
        }
    }

    private func lines(_ known: [String]) -> [String] {
        if replicas.isStale { return ["not connected to the ensemble"] }
        let candidates = gateways.candidates(at: GatewaySystem.election)
        var lines = ["gateway: \(candidates.isEmpty ? "down" : "up")"]
        for (index, address) in candidates.enumerated() {
            lines.append("  \(index == 0 ? "leader" : "standby") at \(address)")
        }
        let configured = configurations.children(of: GatewaySystem.configurations)
        var listed: Set<String> = []
        for service in known + configured.map(\.path.lastComponent)
        where listed.insert(service).inserted {
            lines += self.lines(of: service)
        }
        return lines
    }

    private func lines(of service: String) -> [String] {
        let nodes = replicas.children(of: GatewaySystem.services / service)
        var lines = ["\(service): \(nodes.isEmpty ? "down" : "up")"]
        if configurations[GatewaySystem.configurations / service] == nil {
            lines.append("  new replicas wait until a gateway has configured it")
        }
        return lines
            + nodes.compactMap { node in
                ReplicaStatus(node.data).map { "  \(node.path.lastComponent): \($0)" }
            }
    }
}
