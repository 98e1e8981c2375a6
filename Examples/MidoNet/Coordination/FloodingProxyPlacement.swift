import AviaryClient
import AviaryRecipes
import MidoNetStorage

/// Chooses for each zone the host that takes the VTEPs' broadcasts. One node of the cluster does it.
///
/// The choice stays when its maker fails: the next one keeps the host, if that is still there, and those
/// who follow the key notice nothing.
struct FloodingProxyPlacement {
    let zk: ZooKeeper
    let node: String
    let root: Path
    var report: @Sendable (String) -> Void = { _ in }

    var latch: LeaderLatch { LeaderLatch(zk, at: root / "vxgw" / "fp-latch", id: node) }

    /// Runs until the task is cancelled or the session over.
    func run() async throws {
        try await zk.withRetries(.includingLostLocks) {
            try await latch.run { grant in
                report("\(node) starts the flooding proxy election")
                defer { report("\(node) stops the flooding proxy election") }
                try await ClusterView.withView(zk, root: root) { view in
                    try await view.follow {
                        try await choose(view, grant)
                        return nil
                    }
                }
            }
        }
    }

    private func choose(_ view: ClusterView, _ grant: Grant) async throws {
        let zones = view.all(VTEPZone.self)
        for zone in zones {
            let current = view.proxy(of: zone.id)?.text
            let hosts = zone.hosts.map { host in
                (
                    place: "\(host.id)#\(host.tunnelAddress)",
                    weight: view.isAlive(host.id) ? host.weight : 0
                )
            }
            let chosen = WeightedPlacement(hosts).choose(keeping: current)
            try await write(chosen, zone.id, view, grant)
        }
        for id in view.objects(VTEPZone.typeName, by: ClusterView.namespace)
        where !zones.contains(where: { $0.id == id }) {
            try await write(nil, id, view, grant)
        }
    }

    private func write(
        _ proxy: String?, _ zone: String, _ view: ClusterView, _ grant: Grant
    ) async throws {
        let path = root.state(
            .floodingProxy, of: VTEPZone.typeName, zone, by: ClusterView.namespace)
        try await zk.replace(view.proxy(of: zone), with: proxy, at: path, while: grant)
    }
}
