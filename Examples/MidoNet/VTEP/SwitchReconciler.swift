import AviaryClient
import AviaryRecipes
import Datapath
import MidoNetStorage

/// Keeps a real switch in line with the topology, and publishes its addresses to the agents.
///
/// Each round begins by reading the switch, so a successor or a restarted switch needs no history.
struct SwitchReconciler {
    private static let period = Duration.seconds(1)

    let zk: ZooKeeper
    let root: Path
    let vtep: VTEP
    let binding: VTEP.Binding
    let grant: Grant
    let report: @Sendable (String) -> Void

    private var database: SwitchDatabase {
        SwitchDatabase(managementAddress: vtep.managementAddress)
    }

    /// Runs until the task is cancelled or the claim is lost, and outlives failures of the switch.
    func run() async throws {
        guard let network = vtep.network else { return try await untilCancelled() }
        var reported: String?
        try await ClusterView.withView(zk, root: root) { view in
            try await Bridge.withBridge(zk, root: root, network) { bridge in
                try await ARPBroker.Table.withMap(zk, at: root.arpTable(of: .network(network))) {
                    while true {
                        let failure = try await reconcile(view, bridge, arpTable: $0)
                        let news = failure.map { "\($0); trying again" }
                        if failure != reported { report(news ?? "the switch is up to date again") }
                        reported = failure
                        try await Task.sleep(for: Self.period)
                    }
                }
            }
        }
    }

    /// - Returns: why the switch is not up to date; nil if it is.
    private func reconcile(_ view: ClusterView, _ bridge: Bridge, arpTable: ARPBroker.Table)
        async throws -> String?
    {
        let stored = view.nodes(of: VTEPTunnel.self).first { $0.object.id == vtep.id }
        guard let stored else { return nil }

        var tunnel = stored.object
        tunnel.controllerToken = grant.token
        do {
            let snapshot = try await database.read()
            let (configuration, unreachableHosts) = configuration(in: view, bridge)
            // Agents need only the addresses in the ARP table, so a storm of others causes no write.
            tunnel.macs = snapshot.learnedMACs(on: configuration.logicalSwitch)
                .intersection(arpTable.entries.values.map(\.mac))
            let address = try snapshot.tunnelAddress(ofPortNamed: binding.physicalPort)

            try await write(configuration.changes(from: snapshot), after: snapshot)
            // Until that write, a former tenant's port may still be bound to this VNI.
            tunnel.address = address
            tunnel.failure = unreachableHosts.min().map {
                "the agent of \($0) must listen on port \(VXLANFrame.udpPort) of an IPv4 address"
            }
        } catch let error as DatapathError {
            tunnel.failure = error.description
        }

        if tunnel != stored.object {
            let text = String(decoding: try Codec<VTEPTunnel>.json.encode(tunnel), as: UTF8.self)
            try await zk.replace(stored.node, with: text, at: stored.node.path, while: grant)
        }
        return tunnel.failure
    }

    /// A new controller writes even without a change: only its token keeps its predecessor out.
    private func write(_ changes: [SwitchDatabase.Command], after snapshot: SwitchSnapshot)
        async throws
    {
        if changes.isEmpty, snapshot.token == SwitchDatabase.text(ofToken: grant.token) { return }

        // First, so that a former controller gives no advice about its successor's token.
        try grant.check()
        try database.check(token: grant.token, against: snapshot.token)
        try await database.write(changes, token: grant.token)
    }

    /// - Returns: also the hosts that are left out, because the switch cannot send to their agents.
    private func configuration(in view: ClusterView, _ bridge: Bridge) -> (
        SwitchConfiguration, Set<Host.ID>
    ) {
        var unreachable: Set<Host.ID> = []
        func address(of host: Host) -> String? {
            if let endpoint = Endpoint(host.tunnelAddress), endpoint.port == VXLANFrame.udpPort {
                return endpoint.address
            }
            unreachable.insert(host.id)
            return nil
        }

        var configuration = SwitchConfiguration(binding: binding)
        configuration.proxyAddress = view.proxyHost(of: vtep).flatMap(address)
        let hosts = view.all(Host.self)
        var portHosts: [Port.ID: String] = [:]
        for port in view.all(Port.self) where port.network == vtep.network {
            portHosts[port.id] = hosts.first { $0.id == port.host }.flatMap(address)
            // A switch drops the frames of a host without an entry, so a silent port needs one too.
            configuration.hostAddresses[port.mac] = portHosts[port.id]
        }
        for (mac, port) in bridge.entries where MACAddress(mac)?.description == mac {
            configuration.hostAddresses[mac] = portHosts[port]
        }
        return (configuration, unreachable)
    }
}
