public import AviaryRecipes

/// An object of the API, modelled on OpenStack's Neutron. It is stored as given, in one transaction with
/// its translation for the agents.
public protocol NeutronObject: StoredObject where ID == String {
    /// Validates the object, and translates it. Each object of the result refers only to earlier ones.
    func translation(in transaction: ObjectTransaction) async throws -> [any StoredObject]
}

extension NeutronObject {
    package func store(in transaction: ObjectTransaction) async throws {
        try TopologyError.check(name: id)
        try await transaction.create(self)
        for object in try await translation(in: transaction) {
            try await transaction.create(object)
        }
    }

    package static func remove(_ id: ID, in transaction: ObjectTransaction) async throws {
        if Self.self == NeutronPort.self {
            _ = try await transaction.machinePort(id)
        }
        for object in try await transaction.get(Self.self, id).translation(in: transaction)
            .reversed()
        {
            try await object.delete(in: transaction)
        }
        try await transaction.delete(Self.self, id)
    }
}

extension StoredObject {
    fileprivate func delete(in transaction: ObjectTransaction) async throws {
        try await transaction.delete(Self.self, id)
    }
}

public struct NeutronRouter: NeutronObject, Hashable {
    public var id: String
    /// Its public address. With one, the router gets the port `<id>-uplink`.
    public var gateway: String?

    public init(id: String, gateway: String? = nil) {
        self.id = id
        self.gateway = gateway
    }

    public func translation(in transaction: ObjectTransaction) throws -> [any StoredObject] {
        guard let gateway else { return [Router(id: id)] }
        try TopologyError.check(address: gateway)
        return [
            Router(id: id), Reservation(gateway, owner: id),
            Port(id: id + "-uplink", address: gateway, router: id),
        ]
    }
}

public struct NeutronNetwork: NeutronObject, Hashable {
    public var id: String
    public var subnet: Subnet
    public var router: String?

    public init(id: String, subnet: Subnet, router: String? = nil) {
        self.id = id
        self.subnet = subnet
        self.router = router
    }

    public func translation(in transaction: ObjectTransaction) async throws -> [any StoredObject] {
        if let router {
            for address in try await transaction.publicAddresses(of: router)
            where subnet.contains(address) {
                throw TopologyError("\(subnet) contains the public address \(address)")
            }
            for sibling in try await transaction.get(Router.self, router).networks
            where sibling != id {
                let other = try await transaction.get(Network.self, sibling).subnet
                if other.contains(subnet.address) || subnet.contains(other.address) {
                    throw TopologyError("\(subnet) overlaps network \(sibling) on router \(router)")
                }
            }
        }
        return [Network(id: id, subnet: subnet, router: router)]
    }
}

public struct NeutronPort: NeutronObject, Hashable {
    public var id: String
    public var network: String
    public var address: String
    /// The port cannot be deleted while these refer to it.
    var floatingIP: String?
    var loadBalancers: [String] = []
    var firewall: String?

    public init(id: String, network: String, address: String) {
        self.id = id
        self.network = network
        self.address = address
    }

    public func translation(in transaction: ObjectTransaction) async throws -> [any StoredObject] {
        try TopologyError.check(
            address: address, in: await transaction.get(Network.self, network).subnet)
        return [
            Reservation(address, in: network, owner: id),
            Port(id: id, address: address, network: network),
        ]
    }
}

/// A public address of one port or load balancer. Its translation is a rule for each direction.
public struct NeutronFloatingIP: NeutronObject, Hashable {
    public var id: String
    public var address: String
    public var port: String?
    public var loadBalancer: String?

    public init(id: String, address: String, loadBalancer: String) {
        self.id = id
        self.address = address
        self.loadBalancer = loadBalancer
    }

    public init(id: String, address: String, port: String) {
        self.id = id
        self.address = address
        self.port = port
    }

    public func translation(in transaction: ObjectTransaction) async throws -> [any StoredObject] {
        try TopologyError.check(address: address)
        let reservation = Reservation(address, owner: id)
        let inside: (network: Network.ID, address: String)
        if let port {
            let target = try await transaction.get(NeutronPort.self, port)
            inside = (target.network, target.address)
        } else if let loadBalancer {
            let target = try await transaction.get(NeutronLoadBalancer.self, loadBalancer)
            inside = (target.network, target.address)
        } else {
            return [reservation]
        }
        let router = try await transaction.router(of: inside.network)
        for network in try await transaction.get(Router.self, router).networks
        where try await transaction.get(Network.self, network).subnet.contains(address) {
            throw TopologyError("\(address) belongs to network \(network)")
        }
        return [
            reservation,
            NATRule(
                id: id + "-in", router: router, direction: .destination, address: address,
                target: inside.address),
            NATRule(
                id: id + "-out", router: router, direction: .source, address: inside.address,
                target: address),
        ]
    }
}

/// An address on a network whose connections are spread over healthy ports.
public struct NeutronLoadBalancer: NeutronObject, Hashable {
    public var id: String
    public var network: String
    public var address: String
    /// Port ids.
    public var members: [String]
    /// See ``Pool/checkPort``.
    public var checkPort: UInt16?
    var floatingIP: String?

    public init(id: String, network: String, address: String, members: [String]) {
        self.id = id
        self.network = network
        self.address = address
        self.members = Set(members).sorted()
    }

    public func translation(in transaction: ObjectTransaction) async throws -> [any StoredObject] {
        try TopologyError.check(
            address: address, in: await transaction.get(Network.self, network).subnet)
        if members.isEmpty { throw TopologyError("a load balancer needs a member") }
        for member in members where try await transaction.get(Port.self, member).network != network
        {
            throw TopologyError("port \(member) is not on network \(network)")
        }
        let router = try await transaction.router(of: network)
        if checkPort == 0 { throw TopologyError("the check port cannot be 0") }
        let pool = Pool(
            id: id, router: router, address: address, members: members, checkPort: checkPort)
        if checkPort == nil { return [Reservation(address, in: network, owner: id), pool] }
        return [
            Reservation(address, in: network, owner: pool.monitorPort),
            Port(
                id: pool.monitorPort, address: address, network: network,
                interface: Port.serviceInterface),
            pool,
        ]
    }
}

extension ObjectTransaction {
    func machinePort(_ id: Port.ID) async throws -> Port {
        let port = try await get(Port.self, id)
        if port.interface == Port.serviceInterface {
            throw TopologyError("port \(id) belongs to a container or a load balancer")
        }
        return port
    }

    fileprivate func publicAddresses(of id: Router.ID) async throws -> [String] {
        let router = try await get(Router.self, id)
        var addresses: [String] = []
        if let uplink = router.uplink { addresses.append(try await get(Port.self, uplink).address) }
        for id in router.rules {
            let rule = try await get(NATRule.self, id)
            if rule.direction == .destination { addresses.append(rule.address) }
        }
        return addresses
    }

    func router(of network: Network.ID) async throws -> Router.ID {
        guard let router = try await get(Network.self, network).router else {
            throw TopologyError("network \(network) has no router")
        }
        return router
    }
}
