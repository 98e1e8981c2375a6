import MidoNetStorage

/// Stored data that a flow was computed from. When it changes, the flow is invalid.
enum Tag: Hashable, Sendable, CustomStringConvertible {
    case port(Port.ID)
    case network(Network.ID)
    case router(Router.ID)
    case rule(NATRule.ID)
    case staticRoute(StaticRoute.ID)
    case pool(Pool.ID)
    case firewall(Port.ID)
    /// The port to which the API has given an address.
    case owner(String, Network.ID)
    case tunnel(Host.ID)
    case allTunnels
    /// Whether the port's host reports it up.
    case isActive(Port.ID)
    /// The health monitor's status of a pool member.
    case health(Port.ID)
    case macTable(Network.ID)
    case mac(String, Network.ID)
    case arpTable(Device)
    case arp(String, Device)
    case routes(Router.ID)
    case natBlocks(Router.ID, address: String)
    /// The real VTEPs of all networks, except those that share a tunnel address.
    case vtepTunnels
    case hasRealVTEP(Network.ID)
    /// The addresses that the API has given to ports and load balancers.
    case reservedAddresses(Network.ID)

    var description: String {
        switch self {
        case .port(let id): "port \(id)"
        case .network(let id): "network \(id)"
        case .router(let id): "router \(id)"
        case .rule(let id): "rule \(id)"
        case .staticRoute(let id): "route \(id)"
        case .pool(let id): "pool \(id)"
        case .firewall(let id): "the firewall of \(id)"
        case .owner(let address, _): "the owner of \(address)"
        case .tunnel(let id): "the tunnel to \(id)"
        case .allTunnels: "the list of hosts"
        case .isActive(let id): "the state of port \(id)"
        case .health(let id): "the health of \(id)"
        case .macTable(let id): "the MAC table of \(id)"
        case .mac(let mac, _): "the MAC entry for \(mac)"
        case .arpTable: "the ARP table"
        case .arp(let address, _): "the ARP entry for \(address)"
        case .routes(let id): "the routing table of \(id)"
        case .natBlocks(_, let address): "the NAT lease of \(address)"
        case .vtepTunnels: "the list of VTEPs"
        case .hasRealVTEP(let id): "the VTEPs of \(id)"
        case .reservedAddresses(let id): "the list of addresses on \(id)"
        }
    }
}

/// Why a packet cannot go on yet.
enum Obstacle: Error {
    /// The data has not been read.
    case unknown(Tag)
    case missing(Tag)
    /// An ARP or MAC table has no entry for a neighbour.
    case unresolved(Neighbour, Tag)
    case needsNATPort(Router.ID, Connection)
    case dropped(reason: String, icmp: ICMPError.Code? = nil)
}

/// An address on a network, and the device that resolves it.
struct Neighbour: Hashable, Sendable {
    var address: String
    var network: Network.ID
    var device: Device
}

extension [Tag: any Sendable] {
    func need<Wanted>(_ tag: Tag, _: Wanted.Type = Wanted.self) throws(Obstacle) -> Wanted {
        guard let entry = self[tag] else { throw .unknown(tag) }
        guard let value = entry as? Wanted else { throw .missing(tag) }
        return value
    }
}
