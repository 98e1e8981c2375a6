import AviaryClient
import OpenNetVMDatastore
import Shared

/// Shows what the tree says of the cluster, and what it costs.
struct ClusterView {
    private let zk: ZooKeeper
    /// Those of this program.
    private let hosts: [Host]
    /// The newest transaction, second by second.
    private var zxids: [Zxid] = []

    init(_ zk: ZooKeeper, _ hosts: [Host]) {
        self.zk = zk
        self.hosts = hosts
    }

    static func run(_ hosts: [Host], servers: Servers) async throws {
        say("waiting for ZooKeeper at \(servers.connectString)")
        try await servers.withSessionRenewal { zk in
            var screen = Screen()
            var view = ClusterView(zk, hosts)
            while true {
                screen.show(
                    try await view.linesIfConnected() ?? ["waiting for ZooKeeper"] + view.counts)
                try await Task.sleep(for: .seconds(1))
            }
        }
    }

    private mutating func linesIfConnected() async throws -> [String]? {
        guard zk.state.isConnected else { return nil }
        do {
            return try await lines()
        } catch let error as ClientError where error.code == .connectionLost {
            return nil
        }
    }

    mutating func lines() async throws -> [String] {
        var skipped: [Path] = []
        let functions = try await NetworkFunction.all(zk) { skipped.append($0) }
        var lines = [row("manager", "MAC address", "free cores", "services")]
        let managers = try await Registration.managers(zk) { skipped.append($0) }
        for manager in managers.sorted(by: { "\($0.address)" < "\($1.address)" }) {
            let own = functions.filter { $0.manager == manager.id }
            let freeCores = own.last.map { "\($0.statistics.freeCores)" } ?? ""
            lines.append(row(manager.id, "\(manager.address)", freeCores, Self.services(own)))
        }
        zxids = zxids.suffix(10) + [zk.lastZxid]
        let writes = zxids[zxids.count - 1].rawValue - zxids[0].rawValue
        lines.append("writes in the last \(zxids.count - 1) s: \(writes)")
        return lines + counts + skipped.map { "skipped, cannot be read: \($0)" }
    }

    private var counts: [String] {
        var packets = Host.Packets()
        for host in hosts { packets.add(host.packets) }
        return [
            "packets: \(packets)", "received from other hosts: \(packets.received)",
            "malformed frames: \(packets.malformed)",
        ] + hosts.filter { !$0.hasLink }.map { "\($0.address) works alone: its link is down" }
    }

    /// How many instances there are of each, and how busy they are.
    private static func services(_ functions: [NetworkFunction]) -> String {
        let services = Dictionary(grouping: functions) { $0.service }
        let texts = services.keys.sorted().map { service -> String in
            let instances = services[service, default: []]
            let percent = Int(
                (instances.map { $0.statistics.busy ?? $0.statistics.ringUse }.max() ?? 0) * 100)
            return "\(service): \(instances.count) at \(percent) %"
        }
        return texts.joined(separator: "   ")
    }

    private func row(_ manager: String, _ address: String, _ freeCores: String, _ rest: String)
        -> String
    {
        manager.column(20) + address.column(19) + freeCores.column(12) + rest
    }
}
