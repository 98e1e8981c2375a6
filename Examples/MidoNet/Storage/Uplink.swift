public import AviaryRecipes

/// The BGP session of an uplink.
public struct BGPPeering: Codable, Hashable, Sendable {
    public var localAS: UInt32
    public var peerAddress: String
    public var peerAS: UInt32
    /// The prefixes that hold the router's public addresses.
    public var announced: [Subnet]

    public init(localAS: UInt32, peerAddress: String, peerAS: UInt32, announced: [Subnet]) {
        self.localAS = localAS
        self.peerAddress = peerAddress
        self.peerAS = peerAS
        self.announced = announced
    }
}

/// A further link from a router to the outside, with a BGP peer. It gets the port `<router>-uplink@<id>`.
public struct NeutronUplink: NeutronObject, Hashable {
    /// No name contains it. The part of a port's id before it is the router's first uplink.
    package static let separator: Unicode.Scalar = "@"

    public var id: String
    public var router: String
    /// The router's address on this link.
    public var address: String
    public var peering: BGPPeering

    public init(id: String, router: String, address: String, peering: BGPPeering) {
        self.id = id
        self.router = router
        self.address = address
        self.peering = peering
    }

    public func translation(in transaction: ObjectTransaction) async throws -> [any StoredObject] {
        for address in [address, peering.peerAddress] { try TopologyError.check(address: address) }
        if address == peering.peerAddress {
            throw TopologyError("the peer needs an address of its own")
        }
        if peering.localAS == 0 || peering.peerAS == 0 {
            throw TopologyError("an AS number cannot be 0")
        }
        guard let first = try await transaction.get(Router.self, router).uplink else {
            throw TopologyError("router \(router) has no gateway address")
        }
        return [
            Reservation(address, owner: id),
            Port(
                id: "\(first)\(Self.separator)\(id)", address: address, peeredRouter: router,
                peering: peering),
        ]
    }
}
