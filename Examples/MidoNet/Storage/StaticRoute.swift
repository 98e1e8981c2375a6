public import AviaryRecipes

/// Leads a subnet to a port, which may then also send from that subnet.
public struct NeutronRoute: NeutronObject, Hashable {
    public var id: String
    public var subnet: Subnet
    /// A port on one of a router's networks, or an uplink.
    public var port: String

    public init(id: String, subnet: Subnet, port: String) {
        self.id = id
        self.subnet = subnet
        self.port = port
    }

    public func translation(in transaction: ObjectTransaction) async throws -> [any StoredObject] {
        let target = try await transaction.get(Port.self, port)
        var router = target.uplinkRouter
        if let network = target.network { router = try await transaction.router(of: network) }
        return [StaticRoute(id: id, subnet: subnet, router: router, port: port)]
    }
}

package struct StaticRoute: StoredObject, Hashable {
    package var id: String
    package var subnet: Subnet
    package var router: String?
    package var port: String?
}
