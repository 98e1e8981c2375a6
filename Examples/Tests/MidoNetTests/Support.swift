import AviaryClient
import AviaryRecipes
import AviaryTesting
import Programs
import Shared
import Synchronization
import Testing

@testable import MidoNet
@testable import MidoNetStorage

/// A server, a session, and the router "r" with a network whose ports are named 10.0.0.2 to 10.0.0.5.
struct Lab {
    static let root: Path = "/midonet"
    static let subnet = Subnet(address: 0x0a00_0000, length: 24)
    static let states = root.store("state")

    let server: TestingServer
    let zk: ZooKeeper
    let store: ObjectStore
    let tunnels = Tunnels()

    var api: TopologyAPI { TopologyAPI(zk) }
    var servers: Servers { Servers(server.connectString) }

    static func withLab(
        settings: [String: String] = [:], _ body: (Lab) async throws -> Void
    ) async throws {
        try await TestingServer.withServer(settings: settings) { server in
            try await ZooKeeper.withSession(server.connectString) { zk in
                let lab = Lab(server: server, zk: zk, store: .topology(zk, root: root))
                try await lab.api.create(NeutronRouter(id: "r", gateway: "203.0.113.1"))
                try await lab.api.create(NeutronNetwork(id: "net", subnet: subnet, router: "r"))
                for id in ["10.0.0.2", "10.0.0.3", "10.0.0.4", "10.0.0.5"] {
                    try await lab.api.create(NeutronPort(id: id, network: "net", address: id))
                }
                try await body(lab)
            }
        }
    }

    /// An agent for as long as `body` runs, with ports that work.
    func withAgent<Result>(
        _ host: Host.ID, ports: [Port.ID] = [], settings: Agent.Settings = Agent.Settings(),
        _ body: (Agent) async throws -> Result
    ) async throws -> Result {
        let agent = try Agent(host, servers: servers, settings: settings)
        let tunnel = await agent.tunnel
        tunnels.all.withLock { $0.append(tunnel) }
        return try await withThrowingDiscardingTaskGroup { group in
            group.addTask {
                do {
                    try await agent.run()
                } catch {
                    if !Task.isCancelled { throw error }
                }
            }
            defer { group.cancelAll() }
            try await eventually("the agent is there") {
                try await zk.said(.host, of: "Host", host, by: host) != nil
            }
            for port in ports {
                try await api.bind(port, to: host)
                try await eventually("the port works") {
                    try await zk.said(.active, of: "Port", port, by: host) != nil
                }
                try await waitUntilAnnounced(port)
            }
            return try await body(agent)
        }
    }

    /// Waits for a port's ARP entry in its router, which comes last, or for an uplink's route.
    private func waitUntilAnnounced(_ id: Port.ID) async throws {
        let port = try #require(try await store.get(Port.self, id))
        let router = try await store.get(Network.self, port.network ?? "-")?.router
        let table =
            port.router.map(Self.root.routingTable)
            ?? Self.root.arpTable(of: .router(router ?? "-"))
        try await ReplicatedMap<String, String>.withMap(zk, at: table) { map in
            try await eventually("\(id) is announced") {
                port.router == nil ? map[port.address] != nil : !map.entries.isEmpty
            }
        }
    }

    /// A host without an agent, played by the test.
    func pretend(_ host: Host.ID, ports: [Port.ID]) async throws -> (
        state: OwnedState, tunnel: Tunnel<Frame>
    ) {
        let tunnel = try Tunnel<Frame>()
        tunnels.all.withLock { $0.append(tunnel) }
        try await store.register(host: host, tunnelAddress: "\(tunnel.address)")
        let state = OwnedState(zk, at: Self.states, namespace: host)
        for id in ports {
            try await api.bind(id, to: host)
            try await state.set(.active, of: "Port", id, to: host)
            let port = try #require(try await store.get(Port.self, id))
            if port.router == nil {
                try await put(port.mac, id, in: Self.root.macTable(of: "net"))
                try await put(
                    id, "\(ARPEntry(mac: port.mac, at: 1 << 60))",
                    in: Self.root.arpTable(of: .network("net")))
            } else {
                try await put(
                    "\(Route(to: .all, gateway: 1, port: port.uuid))", host,
                    in: Self.root.routingTable(of: "r"))
            }
        }
        return (state, tunnel)
    }

    private func put(_ key: String, _ value: String, in table: Path) async throws {
        try await ReplicatedMap<String, String>.withMap(zk, at: table) {
            try await $0.putPersistent(key, value)
        }
    }
}

/// Keeps sockets open, so that no other test gets their ports and frames.
final class Tunnels: Sendable {
    let all = Mutex<[Tunnel<Frame>]>([])
}

extension ZooKeeper {
    var topology: ObjectStore { .topology(self, root: Lab.root) }

    /// What a host says of an object, or the cluster; nil if nothing.
    func said(
        _ key: StateKey, of type: String, _ id: String, by host: String = ClusterView.namespace
    ) async throws -> String? {
        try await OwnedState(self, at: Lab.states, namespace: host).value(key, of: type, id)
            .values.first
    }
}

/// A packet from a virtual machine to a service.
func request(
    _ source: String, _ destination: String, from port: Int = 5000, to service: Int = 80
) -> Packet {
    Packet(source: Endpoint(source, port), destination: Endpoint(destination, service))
}

extension AsyncStream {
    /// The first that fits.
    func first(_ fits: (Element) -> Bool = { _ in true }) async throws -> Element {
        for await element in self where fits(element) { return element }
        throw CancellationError()
    }
}
