import ArgumentParser
import AviaryClient
import AviaryRecipes
import Datapath
import MidoNetStorage
import Shared

struct Trace: APICommand {
    private enum Fate {
        case leaves(at: Port.ID)
        case dropped(reason: String, icmp: ICMPError.Code? = nil)
    }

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
        let (simulation, result) = try await simulate(
            PortPacket(packet: packet, port: port), zk, store)
        for (text, tag) in simulation.steps ?? [] {
            say("\(text)\n    \(try await node(of: tag, simulation, zk, store))")
        }
        switch result {
        case .leaves(let egress) where VTEPPort.network(of: egress) != nil:
            say("sent to the network's VTEPs; a machine there may or may not have the address")
        case .leaves: say("delivered")
        case .dropped(let reason, let icmp):
            if let icmp { say("the sender gets ICMP \(icmp.rawValue)") }
            say("dropped: \(reason)")
            throw ExitCode.failure
        }
    }

    /// - Returns: the final simulation, and the packet's fate.
    private func simulate(_ packet: PortPacket, _ zk: ZooKeeper, _ store: ObjectStore) async throws
        -> (Simulation, Fate)
    {
        let (values, feed) = AsyncThrowingStream.makeStream(of: (Tag, (any Sendable)?).self)
        let reader = TopologyReader(
            zk: zk, store: store, root: MidoNet.root, host: "trace", askARP: { _, _ in },
            changed: { feed.yield(($0, $1)) })
        return try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            var known: [Tag: any Sendable] = [:]
            while true {
                try Task.checkCancellation()
                var simulation = Simulation(
                    known: known, natPort: 0, assumesARPReplies: true, steps: [])
                do {
                    guard try known.need(.isActive(port), Bool.self) else {
                        return (simulation, .dropped(reason: "port \(port) is down"))
                    }
                    let egress = try simulation.run(packet).egress
                    return (simulation, .leaves(at: egress))
                } catch Obstacle.unknown(let tag) {
                    group.addTask {
                        do {
                            try await reader.follow(tag)
                            feed.yield((tag, TopologyReader.Missing()))
                        } catch {
                            feed.finish(throwing: error)
                        }
                    }
                    for try await (changed, value) in values where changed == tag {
                        known[tag] = value
                        break
                    }
                } catch Obstacle.missing(let tag) {
                    return (simulation, .dropped(reason: "\(tag) is missing or unreadable"))
                } catch Obstacle.dropped(let reason, let icmp) {
                    return (simulation, .dropped(reason: reason, icmp: icmp))
                }
            }
        }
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
        case .owner(let address, let id):
            store.root / Reservation.typeName / Reservation.id(of: address, in: id)
        case .tunnel(let id): store.root / Host.typeName / id
        case .allTunnels: store.root / Host.typeName
        case .isActive(let id):
            root.state(
                .active, of: Port.typeName, id,
                by: try simulation.known.need(.port(id), Port.self).host ?? "-")
        case .health(let id): root.state(.status, of: "PoolMember", id, by: ClusterView.namespace)
        case .macTable(let id): root.macTable(of: id)
        case .mac(let mac, let id): try await entry(mac, in: root.macTable(of: id))
        case .arpTable(let device): root.arpTable(of: device)
        case .arp(let address, let device): try await entry(address, in: root.arpTable(of: device))
        case .routes(let id): root.routingTable(of: id)
        case .vtepTunnels, .hasRealVTEP: store.root / VTEPTunnel.typeName
        case .reservedAddresses: store.root / Reservation.typeName
        case .natBlocks(let router, let address): root / "nat" / router / address
        }
    }
}
