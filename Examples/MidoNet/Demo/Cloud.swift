import AviaryClient
import AviaryRecipes
import MidoNetStorage
import Shared

/// A small cloud in one process: three hosts, three cluster nodes, and two tenants with the same subnet.
struct Cloud {
    static let floating = "203.0.113.80"
    /// A machine outside the cloud.
    static let world = "198.51.100.7"
    /// The destinations of simulated traffic.
    static let addresses = ["10.0.0.2", "10.0.0.3", "10.0.1.2", "10.0.1.100", world, floating]

    private static let machines = [
        NeutronPort(id: "blue-2", network: "blue-front", address: "10.0.0.2"),
        NeutronPort(id: "blue-3", network: "blue-front", address: "10.0.0.3"),
        NeutronPort(id: "web-2", network: "blue-back", address: "10.0.1.2"),
        NeutronPort(id: "web-3", network: "blue-back", address: "10.0.1.3"),
        NeutronPort(id: "web-4", network: "blue-back", address: "10.0.1.4"),
        NeutronPort(id: "red-2", network: "red-front", address: "10.0.0.2"),
        NeutronPort(id: "red-3", network: "red-front", address: "10.0.0.3"),
    ]

    let servers: Servers
    let root: Path
    let journal: Journal
    var settings = Agent.Settings()

    func run() async throws {
        try await servers.withSessionRenewal(createTopology)
        try await withThrowingDiscardingTaskGroup { group in
            for number in 1...3 {
                var settings = settings
                if number > 1 { settings.listen = settings.listen.with(port: 0) }
                let host = Hypervisor(
                    host: "host-\(number)", servers: servers, settings: settings,
                    restartsAgent: true, report: journal.add)
                group.addTask { try await host.run { try await VirtualMachines(agent: $0).run() } }
                let node = ClusterNode(
                    name: "node-\(number)", root: root, listen: settings.listen, report: journal.add
                )
                group.addTask { try await node.run(servers) }
            }
            group.addTask {
                try await servers.withSessionRenewal { zk in
                    try await ClusterView.withView(zk, root: root) {
                        try await operate(zk, $0)
                    }
                }
            }
        }
    }

    // MARK: The topology

    /// Creates whatever an earlier run has not left behind.
    private func createTopology(_ zk: ZooKeeper) async throws {
        let store = ObjectStore.topology(zk, root: root)
        try await removeRouterlessDemo(zk, store)
        let front = Subnet(address: 0x0a00_0000, length: 24)
        var objects: [any NeutronObject] = [
            NeutronRouter(id: "blue", gateway: "203.0.113.1"),
            NeutronRouter(id: "red", gateway: "203.0.113.2"),
            NeutronNetwork(id: "blue-front", subnet: front, router: "blue"),
            NeutronNetwork(
                id: "blue-back", subnet: Subnet(address: 0x0a00_0100, length: 24), router: "blue"),
            NeutronNetwork(id: "red-front", subnet: front, router: "red"),
        ]
        objects += Self.machines
        objects.append(
            NeutronLoadBalancer(
                id: "web", network: "blue-back", address: "10.0.1.100",
                members: ["web-2", "web-3", "web-4"]))
        for object in objects {
            do {
                try await TopologyAPI(zk, root: root).create(object)
            } catch ObjectStoreError.exists(let type, _) where type != Reservation.typeName {}
        }
        let hosts = (1...3).map {
            VTEPZone.Host(id: "host-\($0)", tunnelAddress: settings.listen.host, weight: 1)
        }
        try await store.transaction { transaction in
            _ = try await transaction.getOrCreate(VTEPZone(id: "zone-1", hosts: hosts))
            _ = try await transaction.getOrCreate(
                VTEP(
                    id: "vtep-1", managementAddress: "192.0.2.10", zone: "zone-1",
                    network: "blue-front"))
            _ = try await transaction.getOrCreate(ServiceContainer(id: "vpn-1"))
        }
    }

    /// Releases without routers generated another demo topology. This removes exactly its objects.
    private func removeRouterlessDemo(_ zk: ZooKeeper, _ store: ObjectStore) async throws {
        struct OldNetwork: Codable {
            var prefix: String
            var ports: [String]
            var rules: [String]
        }
        guard
            let data = try await ConfigurationNode(zk, at: store.root / "Network/net-1").load()?
                .value,
            let old = try? Codec<OldNetwork>.json.decode(Array(data.utf8))
        else { return }
        var names = [
            "Network/net-1", "NeutronNetwork/net-1", "NeutronLoadBalancer/web", "Pool/web",
            "Vtep/vtep-1", "TunnelZone/zone-1", "ServiceContainer/vpn-1",
        ]
        names += old.ports.flatMap { ["Port/\($0)", "NeutronPort/port-\($0)"] }
        names += old.rules.map { "NATRule/\($0)" }
        names += old.rules.filter { $0.hasSuffix("-in") }.map {
            "NeutronFloatingIP/\($0.dropLast(3))"
        }
        var multi = Multi()
        for name in names where try await zk.exists(store.root / name) != nil {
            multi.delete(store.root / name)
        }
        for var host in try await store.all(Host.self) {
            host.ports.removeAll(where: old.ports.contains)
            multi.setData(store.root / Host.typeName / host.id, try Codec.json.encode(host))
        }
        try await zk.multi(multi)
    }

    // MARK: The operator

    /// Changes something every other second. Ports that users have created are left alone.
    private func operate(_ zk: ZooKeeper, _ view: ClusterView) async throws {
        let own = Set(Self.machines.map(\.id) + ["blue-uplink", "red-uplink"])
        for round in 1... {
            do {
                let ports = view.all(Port.self).filter { own.contains($0.id) }
                for port in ports where !view.isAlive(port.host ?? "-") {
                    try await move(port, zk, view)
                }
                switch round % 6 {
                case 2, 4: if let port = ports.randomElement() { try await move(port, zk, view) }
                case 0: try await toggleFloatingIP(zk, view)
                default: break
                }
            } catch is ObjectStoreError, is RecipeError, is TopologyError {
                // The next round tries again.
            } catch let error as ClientError where error.code == .connectionLost {}
            try await Task.sleep(for: .seconds(2))
        }
    }

    private func toggleFloatingIP(_ zk: ZooKeeper, _ view: ClusterView) async throws {
        let store = ObjectStore.topology(zk, root: root)
        if view.all(NeutronFloatingIP.self).contains(where: { $0.id == Self.floating }) {
            try await store.enqueue(.delete(NeutronFloatingIP.self, Self.floating))
            journal.add("Neutron: \(Self.floating) leads nowhere")
        } else if let port = Self.machines.randomElement()?.id {
            try await store.enqueue(
                .create(NeutronFloatingIP(id: Self.floating, address: Self.floating, port: port)))
            journal.add("Neutron: \(Self.floating) leads to \(port)")
        }
    }

    /// Migrates a port to the live host with the fewest ports.
    private func move(_ port: Port, _ zk: ZooKeeper, _ view: ClusterView) async throws {
        try await zk.waitUntilConnected()
        let others = view.all(Host.self).filter { $0.id != port.host && view.isAlive($0.id) }
        guard let host = others.min(by: { $0.ports.count < $1.ports.count }) else { return }
        try await TopologyAPI(zk, root: root).bind(port.id, to: host.id)
        journal.add("API: port \(port.id) moves to \(host.id)")
    }
}
