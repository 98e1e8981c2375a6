import ArgumentParser
import AviaryClient
import AviaryRecipes
import Datapath
import MidoNetStorage
import Shared

struct Trace: APICommand {
    static let configuration = CommandConfiguration(
        abstract: "Show the path of a new connection, with the nodes that decide it.",
        discussion:
            "Sends no packet and changes nothing. Exits with 1 if the packet would be dropped.")

    @OptionGroup var client: ClientOptions
    @Argument(help: "The port at which the packet enters.") var port: String
    @Argument(help: "As in 10.0.0.3:80.") var destination: Endpoint

    func run(_ zk: ZooKeeper) async throws {
        let store = ObjectStore.topology(zk, root: MidoNet.root)
        guard let ingress = try await store.get(Port.self, port) else {
            throw ObjectStoreError.missing(type: Port.typeName, id: port)
        }
        let packet = Packet(
            source: Endpoint(VirtualMachines.address(at: ingress), 5000), destination: destination)

        var known: [Tag: any Sendable] = [:]
        while true {
            var simulation = Simulation(
                known: known, natPort: 0, assumesARPReplies: true, steps: [])
            do {
                let fate = try simulation.trace(PortPacket(packet: packet, port: port))
                for (text, tag) in simulation.steps ?? [] {
                    say("\(text)\n    \(try await node(of: tag, simulation, zk, store))")
                }
                say(fate.text)
                guard fate.arrives else { throw ExitCode.failure }
                return
            } catch Obstacle.unknown(let tag) {
                known[tag] = try await firstValue(of: tag, zk, store)
            }
        }
    }

    private func firstValue(of tag: Tag, _ zk: ZooKeeper, _ store: ObjectStore) async throws
        -> any Sendable
    {
        let (values, feed) = AsyncStream.makeStream(of: (any Sendable)?.self)
        let reader = TopologyReader(
            zk: zk, store: store, root: MidoNet.root, host: "trace", askARP: { _, _ in },
            changed: { feed.yield($1) })
        return try await first(
            { () -> any Sendable in
                try await reader.follow(tag)
                return TopologyReader.Missing()
            },
            { () -> any Sendable in
                for await case let value? in values { return value }
                throw CancellationError()
            })
    }

    private func node(of tag: Tag, _ simulation: Simulation, _ zk: ZooKeeper, _ store: ObjectStore)
        async throws -> Path
    {
        let root = MidoNet.root
        func entry(_ key: String, in table: Path) async throws -> Path {
            let names = try await zk.getChildren(table).filter { $0.hasPrefix(key + ",") }
            return names.max { $0.suffix(10) < $1.suffix(10) }.map { table / $0 } ?? table
        }
        return switch tag {
        case .port(let id): store.root / Port.typeName / id
        case .network(let id): store.root / Network.typeName / id
        case .router(let id): store.root / Router.typeName / id
        case .rule(let id): store.root / NATRule.typeName / id
        case .staticRoute(let id): store.root / StaticRoute.typeName / id
        case .pool(let id): store.root / Pool.typeName / id
        case .firewall(let id): store.root / Firewall.typeName / id
        case .tunnel(let id): store.root / Host.typeName / id
        case .isActive(let id):
            root.state(
                .active, of: Port.typeName, id,
                by: try simulation.known.need(.port(id), Port.self).host ?? "-")
        case .health(let id): root.state(.status, of: "PoolMember", id, by: ClusterView.namespace)
        case .mac(let mac, let id): try await entry(mac, in: root.macTable(of: id))
        case .arp(let address, let device): try await entry(address, in: root.arpTable(of: device))
        case .routes(let id): root.routingTable(of: id)
        case .hasRealVTEP: store.root / VTEPTunnel.typeName
        case .natBlocks(let router, let address): root / "nat" / router / address
        // No step names these.
        case .owner, .allTunnels, .macTable, .arpTable, .vtepTunnels, .reservedAddresses: root
        }
    }
}
