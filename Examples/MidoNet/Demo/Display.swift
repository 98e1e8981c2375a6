import MidoNetStorage
import Shared
import Synchronization

/// Shows the whole on the terminal, and what happened last.
struct Display {
    let view: ClusterView

    static func run(_ servers: Servers, _ journal: Journal) async throws {
        try await servers.withSessionRenewal { zk in
            try await ClusterView.withView(zk, root: MidoNet.root) { view in
                var screen = Screen()
                while true {
                    let lines = Display(view: view).lines + [""] + journal.last
                    screen.show(
                        zk.state.isConnected ? lines : ["no connection to the ensemble"])
                    try await Task.sleep(for: .milliseconds(250))
                }
            }
        }
    }

    var lines: [String] {
        let ports = view.all(Port.self)
        var lines = [
            Self.row("host", "tunnel to", "agent", "ports; in brackets those that are down")
        ]
        for host in view.all(Host.self) {
            let names = ports.filter { $0.host == host.id }
                .map { view.isActive($0) ? $0.id : "(\($0.id))" }
            let status = view.state(.host, of: Host.typeName, host.id, by: host.id)?.text ?? ""
            let parts = (view.isAlive(host.id) ? status : "gone").split(separator: ",")
            lines.append(
                Self.row(
                    host.id, host.tunnelAddress, String(parts.first ?? ""),
                    names.joined(separator: " ")))
            lines += parts.dropFirst().map {
                $0.hasPrefix(" dropped") ? " \($0)" : "  warning:\($0)"
            }
        }
        return lines + ["", Self.row("kind", "name", "runs on", "state")] + services(ports)
    }

    /// What there is once for all hosts, and which of them has it.
    private func services(_ ports: [Port]) -> [String] {
        var lines: [String] = []
        for port in ports {
            guard let host = port.host, port.uplinkRouter != nil else { continue }
            let status = view.state(.bgp, of: Port.typeName, port.id, by: host)?.text
            lines.append(
                Self.row("gateway", port.id, host, status ?? "down: its host does not report"))
        }
        lines += view.all(VTEPZone.self).map { zone in
            let proxy = view.proxy(of: zone.id)?.text.prefix { $0 != "#" } ?? "none"
            return Self.row("VTEPs", zone.id, String(proxy), "flooding proxy")
        }
        lines += view.all(ServiceContainer.self).map { container in
            let status = view.status(of: container)?.code.rawValue
            return Self.row("container", container.id, container.host ?? "none", status ?? "")
        }
        return lines
            + view.all(Pool.self).map { pool in
                let members = pool.members.map {
                    view.isWell(pool.statusID(of: $0)) ? $0 : "(\($0))"
                }
                return Self.row("pool", pool.id, "", members.joined(separator: " "))
            }
    }

    static func row(_ columns: String...) -> String {
        columns.dropLast().map { $0.column(17) }.joined() + (columns.last ?? "")
    }
}

/// What happened last, for the screen.
final class Journal: Sendable {
    private let lines = Mutex<[String]>([])

    func add(_ line: String) {
        lines.withLock { $0 = $0.suffix(11) + [line] }
    }

    var last: [String] { lines.withLock { $0 } }
}
