import ArgumentParser
import AviaryClient
import AviaryRecipes
import MidoNetStorage
import Shared

struct Status: APICommand {
    static let configuration = CommandConfiguration(
        abstract: "Show the hosts, the firewalls, and where each service runs.")

    @OptionGroup var client: ClientOptions

    func run(_ zk: ZooKeeper) async throws {
        let root = MidoNet.root
        let latches = [
            ("importer", Importer(zk: zk, root: root, node: "").latch),
            ("scheduler", ContainerScheduler(zk: zk, node: "", root: root).latch),
            ("proxy-election", FloodingProxyPlacement(zk: zk, node: "", root: root).latch),
        ]
        try await ClusterView.withView(zk, root: root) { view in
            var lines = Display(view: view).lines
            for firewall in view.all(Firewall.self) {
                let rules = firewall.rules.map(\.description).joined(separator: ", ")
                lines.append(Display.row("firewall", firewall.id, "", rules))
            }
            for (service, latch) in latches {
                let nodes = try await latch.participants().map(\.text)
                let standby = nodes.count > 1 ? nodes.dropFirst().joined(separator: " ") : "none"
                lines.append(
                    Display.row("service", service, nodes.first ?? "none", "standby: \(standby)"))
            }
            for vtep in view.all(VTEP.self) {
                let owner = view.state(.vxgwManager, of: VTEP.typeName, vtep.id)?.text
                lines.append(Display.row("controller", vtep.id, owner ?? "none"))
            }
            let tunnels = view.all(VTEPTunnel.self)
            for tunnel in tunnels {
                let claim = view.state(.vxgwManager, of: VTEP.typeName, tunnel.id)
                lines +=
                    SwitchStatus(
                        tunnel: tunnel, claimToken: claim?.stat.czxid.rawValue,
                        rivals: tunnel.rivals(among: tunnels)
                    ).lines
            }
            lines.append(Display.row("queued tasks", "", "", "\(view.all(NeutronTask.self).count)"))
            for skipped in view.all(Importer.Progress.self).flatMap({ $0.skipped ?? [] }) {
                lines.append(Display.row("skipped", skipped))
            }
            say(lines.joined(separator: "\n"))
        }
    }
}
