package import AviaryRecipes

/// A change of one Neutron object, in a form that can be stored and applied later.
package struct NeutronChange: Codable, Hashable, Sendable, CustomStringConvertible {
    private enum Operation: String, Codable {
        case create, replace, delete
    }

    private static let types: [any NeutronObject.Type] = [
        NeutronRouter.self, NeutronNetwork.self, NeutronPort.self, NeutronFloatingIP.self,
        NeutronLoadBalancer.self, NeutronFirewall.self, NeutronRoute.self, NeutronUplink.self,
    ]

    private let operation: Operation
    private let type: String
    private let id: String
    /// JSON; empty for a deletion.
    private let object: String

    package static func create(_ object: some NeutronObject) throws -> NeutronChange {
        try storing(object, .create)
    }

    /// Also creates the object if it does not exist.
    package static func replace(_ object: some NeutronObject) throws -> NeutronChange {
        try storing(object, .replace)
    }

    package static func delete(_ type: any NeutronObject.Type, _ id: String) -> NeutronChange {
        NeutronChange(operation: .delete, type: type.typeName, id: id, object: "")
    }

    package var description: String { "\(operation) \(type.trimmingPrefix("Neutron")) \(id)" }

    package func apply(in transaction: ObjectTransaction) async throws {
        guard let known = Self.types.first(where: { $0.typeName == type }) else {
            throw TopologyError("\(type.debugDescription) is not a type of Neutron")
        }
        try await apply(known, in: transaction)
    }

    private func apply<Object: NeutronObject>(_: Object.Type, in transaction: ObjectTransaction)
        async throws
    {
        if operation == .delete { return try await Object.remove(id, in: transaction) }
        let new: Object
        do {
            new = try Codec<Object>.json.decode(Array(object.utf8))
        } catch {
            throw TopologyError("the object is invalid: \(error)")
        }
        if operation == .replace {
            do {
                try await Object.remove(id, in: transaction)
            } catch ObjectStoreError.missing(type, id) {}
        }
        try await new.store(in: transaction)
    }

    private static func storing<Object: NeutronObject>(_ object: Object, _ operation: Operation)
        throws -> NeutronChange
    {
        try TopologyError.check(name: object.id)
        return NeutronChange(
            operation: operation, type: Object.typeName, id: object.id,
            object: String(decoding: try Codec<Object>.json.encode(object), as: UTF8.self))
    }
}
