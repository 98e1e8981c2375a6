public import AviaryClient
public import AviaryRecipes
public import FoundationEssentials

/// A machine with an agent, which registers it.
public struct Host: StoredObject, Hashable {
    public var id: String
    /// Where other agents send the packets for its ports.
    public var tunnelAddress: String
    public var ports: [String] = []
}

/// A virtual bridge with one subnet.
public struct Network: StoredObject, Hashable {
    public var id: String
    public var subnet: Subnet
    public var router: String?
    public var ports: [String] = []
    package var vteps: [String]?
}

/// Connects one tenant's networks to each other, and to the outside.
public struct Router: StoredObject, Hashable {
    public var id: String
    /// The port to the outside, whose address is used for masquerading.
    public var uplink: String?
    public var networks: [String] = []
    public var rules: [String] = []
    public var pools: [String] = []
    /// Further ports to the outside, each with a BGP peer.
    package var peeredUplinks: [String]?
    package var routes: [String]?

    package var uplinks: [Port.ID] { (uplink.map { [$0] } ?? []) + (peeredUplinks ?? []) }
}

/// A virtual machine's port on a network, or a router's uplink.
public struct Port: StoredObject, Hashable {
    /// Marks the port of a container or of haproxy, which agents bind. No device can have this name.
    package static let serviceInterface = "namespace/eth0"

    public var id: String
    public var address: String
    public var network: String?
    public var router: String?
    /// The binding.
    public var host: String?
    public var interface: String?
    /// Names the port in routes.
    public var uuid = UUID()
    /// For an uplink with a BGP peer: its router, and its session.
    package var peeredRouter: String?
    package var peering: BGPPeering?
    /// The static routes that lead here.
    package var routes: [String]?

    /// The router, if this is one of its uplinks.
    package var uplinkRouter: Router.ID? { router ?? peeredRouter }

    public var mac: String {
        let bytes = uuid.uuid
        return [2, bytes.0, bytes.1, bytes.2, bytes.3, bytes.4]
            .map { (byte: UInt8) in (byte < 16 ? "0" : "") + String(byte, radix: 16) }.joined(
                separator: ":")
    }
}

/// Replaces the source or the destination address of packets.
public struct NATRule: StoredObject, Hashable {
    public enum Direction: String, Codable, Sendable {
        case source
        case destination
    }

    public var id: String
    public var router: String?
    public var direction: Direction
    public var address: String
    public var target: String
}

/// A load balancer's virtual address and its backends.
public struct Pool: StoredObject, Hashable {
    public var id: String
    public var router: String?
    public var address: String?
    /// Port ids.
    public var members: [String]
    /// The TCP port that haproxy checks. Without one, a member is healthy while its port is up.
    public var checkPort: UInt16?

    /// The port from which haproxy checks. It has the pool's address.
    package var monitorPort: Port.ID { Self.monitorPort(of: id) }

    package static func monitorPort(of pool: ID) -> Port.ID { pool + "-monitor" }

    /// A machine can pass the check of one pool, and fail that of another.
    package func statusID(of member: Port.ID) -> String {
        checkPort == nil ? member : "\(member)@\(id)"
    }
}

/// Keeps an address unique: a second reservation would have the same id.
package struct Reservation: StoredObject {
    package var id: String
    package var owner: String

    /// - Parameter network: nil for a public address.
    package static func id(of address: String, in network: String?) -> String {
        network.map { "\(address)@\($0)" } ?? address
    }

    init(_ address: String, in network: String? = nil, owner: String) {
        id = Self.id(of: address, in: network)
        self.owner = owner
    }
}

extension [String]? {
    /// For a list that objects stored by earlier releases lack.
    fileprivate var orEmpty: [String] {
        get { self ?? [] }
        set { self = newValue.isEmpty ? nil : newValue }
    }
}

extension ObjectStore {
    /// The virtual network, as the API writes it and agents follow it: `zoom/0/models`, in JSON where
    /// MidoNet has the text format of protobuf.
    public static func topology(_ zk: ZooKeeper, root: Path) -> ObjectStore {
        ObjectStore(
            zk, at: root.store("models"),
            bindings: [
                ObjectBinding(\Network.ports, .refuse, \Port.network, .clear),
                ObjectBinding(\Router.networks, .refuse, \Network.router, .clear),
                ObjectBinding(\Router.uplink, .refuse, \Port.router, .clear),
                ObjectBinding(\Router.rules, .refuse, \NATRule.router, .clear),
                ObjectBinding(\Router.pools, .refuse, \Pool.router, .clear),
                ObjectBinding(\Router.peeredUplinks.orEmpty, .refuse, \Port.peeredRouter, .clear),
                ObjectBinding(\Router.routes.orEmpty, .refuse, \StaticRoute.router, .clear),
                ObjectBinding(\Port.routes.orEmpty, .refuse, \StaticRoute.port, .clear),
                ObjectBinding(
                    \NeutronLoadBalancer.floatingIP, .refuse, \NeutronFloatingIP.loadBalancer,
                    .clear),
                ObjectBinding(\Host.ports, .clear, \Port.host, .clear),
                ObjectBinding(\NeutronPort.floatingIP, .refuse, \NeutronFloatingIP.port, .clear),
                ObjectBinding(
                    \NeutronPort.loadBalancers, .refuse, \NeutronLoadBalancer.members, .clear),
                ObjectBinding(\NeutronPort.firewall, .refuse, \NeutronFirewall.port, .clear),
                ObjectBinding(\Network.vteps.orEmpty, .refuse, \VTEP.network, .clear),
                ObjectBinding(\VTEPZone.vteps.orEmpty, .refuse, \VTEP.zone, .clear),
            ])
    }

    /// Adds a host, or updates its tunnel address.
    public func register(host: Host.ID, tunnelAddress: String) async throws {
        try await transaction { transaction in
            do {
                var known = try await transaction.get(Host.self, host)
                known.tunnelAddress = tunnelAddress
                try await transaction.update(known)
            } catch ObjectStoreError.missing {
                try await transaction.create(Host(id: host, tunnelAddress: tunnelAddress))
            }
        }
    }
}
