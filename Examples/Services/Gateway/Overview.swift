import AviaryClient
import AviaryRecipes
import Daemons
import Glibc
import Shared

/// The gateways and replicas that are up, as every process shows them.
struct Overview {
    /// The replica that this process runs.
    struct OwnReplica {
        let service: String
        let number: String
        let host: String
    }

    let own: OwnReplica?
    let gateways: TreeCache
    let configurations: TreeCache
    let replicas: TreeCache

    /// Shows them until the task is cancelled.
    static func show(_ zk: ZooKeeper, own: OwnReplica?) async throws {
        try await TreeCache.withCache(zk, of: GatewaySystem.election) { gateways in
            try await TreeCache.withCache(zk, of: GatewaySystem.configurations) { configurations in
                try await TreeCache.withCache(zk, of: GatewaySystem.services) { replicas in
                    let overview = Overview(
                        own: own, gateways: gateways, configurations: configurations,
                        replicas: replicas)
                    var screen = Screen()
                    while true {
                        screen.show(overview.lines())
                        try await Task.sleep(for: .milliseconds(250))
                    }
                }
            }
        }
    }

    private func lines() -> [String] {
        if replicas.isStale { return ["not connected to the ensemble"] }
        let candidates = gateways.candidates(at: GatewaySystem.election)
        var lines = ["gateway: \(candidates.isEmpty ? "down" : "up")"]
        for (index, address) in candidates.enumerated() {
            lines.append("  \(index == 0 ? "leader" : "standby") at \(address)")
        }
        let configured = configurations.children(of: GatewaySystem.configurations)
        let known = Gateway.services + (own.map { [$0.service] } ?? [])
        var listed: Set<String> = []
        for service in known + configured.map(\.path.lastComponent)
        where listed.insert(service).inserted {
            lines += self.lines(of: service)
        }
        if let own, isTaken(own) {
            lines.append(
                "another process is replica \(own.number) of \(own.service); "
                    + "this one waits for it to end")
        }
        return lines
    }

    private func isTaken(_ own: OwnReplica) -> Bool {
        guard let node = replicas[GatewaySystem.services / own.service / own.number],
            let address = ReplicaStatus(node.data)?.address
        else { return false }
        let host = NetworkAddress(argument: String(address.prefix { $0 != " " }))?.host
        return host != own.host || !address.hasSuffix("(pid \(getpid()))")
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
