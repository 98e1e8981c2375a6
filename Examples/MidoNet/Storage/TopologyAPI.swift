public import AviaryClient
import AviaryRecipes

/// Changes the topology. Each change is one transaction, under the lock that all API instances share.
///
/// Methods throw ``TopologyError``, `ObjectStoreError`, or `RecipeError.timedOut` if the lock stays taken.
public struct TopologyAPI: Sendable {
    let zk: ZooKeeper
    let root: Path

    public init(_ zk: ZooKeeper, root: Path = "/midonet") {
        self.zk = zk
        self.root = root
    }

    public func create(_ object: some NeutronObject) async throws {
        try await change { try await object.store(in: $0) }
    }

    /// Refuses to delete an object that others depend on.
    public func delete<Object: NeutronObject>(_ type: Object.Type, _ id: String) async throws {
        try await change { try await Object.remove(id, in: $0) }
    }

    /// Creates a port's firewall, or replaces all its rules at once.
    public func set(_ firewall: NeutronFirewall) async throws {
        try await apply(.replace(firewall))
    }

    /// Replaces a load balancer's members. Established connections keep theirs.
    public func setMembers(of loadBalancer: String, to members: [Port.ID]) async throws {
        try await change { transaction in
            var balancer = try await transaction.get(NeutronLoadBalancer.self, loadBalancer)
            balancer.members = Set(members).sorted()
            for case let pool as Pool in try await balancer.translation(in: transaction) {
                try await transaction.update(pool)
            }
            try await transaction.update(balancer)
        }
    }

    package func apply(_ neutron: NeutronChange) async throws {
        try await change { try await neutron.apply(in: $0) }
    }

    /// Binds a port to a host, migrates it there, or unbinds it.
    public func bind(_ port: Port.ID, to host: Host.ID?, interface: String = "eth0") async throws {
        try await change { transaction in
            var port = try await transaction.machinePort(port)
            port.host = host
            port.interface = host == nil ? nil : interface
            try await transaction.update(port)
        }
    }

    /// If the lock is lost after the last check, the objects' versions still reject a conflicting change.
    func change(_ body: @escaping @Sendable (ObjectTransaction) async throws -> Void)
        async throws
    {
        let lock = TopologyLock(zk: zk, root: root)
        if try await zk.exists(lock.path) == nil {
            try await ConfigurationNode(zk, at: lock.path).store("")
        }
        try await lock.run { grant in
            try await ObjectStore.topology(zk, root: root).transaction { transaction in
                try await body(transaction)
                try grant?.check()
            }
        }
    }
}

/// An object is invalid. Nothing was changed.
public struct TopologyError: Error, CustomStringConvertible {
    private static let maximumNameLength = 64

    public let description: String

    package init(_ description: String) {
        self.description = description
    }

    package static func check(name: String) throws {
        guard (1...maximumNameLength).contains(name.count), name.first != ".",
            name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) })
        else {
            throw TopologyError(
                "\(name.debugDescription) is not a name: use up to \(maximumNameLength) letters, digits, '.', '_' and '-'"
            )
        }
    }

    static func check(address: String, in subnet: Subnet = .all) throws {
        guard UInt32(ipv4: address) != nil else {
            throw TopologyError("\(address.debugDescription) is not an IPv4 address")
        }
        guard subnet.contains(address) else {
            throw TopologyError("\(address) is not in \(subnet)")
        }
        guard subnet.isAssignable(address) else {
            throw TopologyError("\(address) is a network or broadcast address")
        }
    }
}
