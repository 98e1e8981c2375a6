import AviaryClient
import AviaryRecipes
import MidoNetStorage
import Shared

/// A candidate for each of the cluster's services. Every service, and every VTEP, has one elected owner.
struct ClusterNode {
    let name: String
    let root: Path
    /// The address from which its simulated VTEPs send.
    let listen: NetworkAddress
    let report: @Sendable (String) -> Void

    /// Runs until the task is cancelled, with a new session whenever one expires.
    func run(_ servers: Servers) async throws {
        try await servers.withSessionRenewal { zk in
            let path = root.state(.alive, of: "ClusterNode", name, by: ClusterView.namespace)
            if try await zk.exists(path) != nil {
                report("\(name): waiting for the session of another node with this name to end")
            }
            try await PersistentNode.withNode(zk, at: path, whenTaken: .wait) { _ in
                try await runServices(zk)
            }
        }
    }

    private func runServices(_ zk: ZooKeeper) async throws {
        report("\(name) has joined the cluster")
        try await first(
            Importer(zk: zk, root: root, node: name, report: report).run,
            FloodingProxyPlacement(zk: zk, node: name, root: root, report: report).run,
            ContainerScheduler(zk: zk, node: name, root: root, report: report).run,
            {
                try await VTEPController(zk: zk, node: name, root: root).run { vtep, grant in
                    report("\(name) starts the controller of VTEP \(vtep.id)")
                    defer { report("\(name) stops the controller of VTEP \(vtep.id)") }
                    guard let binding = vtep.binding else { return try await simulate(vtep, zk) }
                    try await SwitchReconciler(
                        zk: zk, root: root, vtep: vtep, binding: binding, grant: grant,
                        report: { report("\(name): VTEP \(vtep.id): \($0)") }
                    ).run()
                }
            })
    }

    private func simulate(_ vtep: VTEP, _ zk: ZooKeeper) async throws {
        try await ClusterView.withView(zk, root: root) { view in
            let device = HardwareSwitch(
                vtep: vtep, view: view, tunnel: try Tunnel(on: listen.with(port: 0)))
            var wasSent = true
            while true {
                let isSent = device.broadcast(HardwareSwitch.dhcpDiscover) ?? true
                if wasSent, !isSent {
                    report(
                        "\(name): VTEP \(vtep.id) cannot reach its flooding proxy from \(listen.host); check --listen"
                    )
                }
                wasSent = isSent
                try await Task.sleep(for: .seconds(5))
            }
        }
    }
}
