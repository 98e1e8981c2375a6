import AviaryRecipes
import MidoNetStorage

extension ObjectStoreError {
    private static let kinds = [
        VTEP.typeName: "VTEP", VTEPZone.typeName: "VTEP zone",
        ServiceContainer.typeName: "Container",
    ]
    private static let dependents = [
        NeutronPort.typeName: "floating IP, load balancers or firewall",
        Network.typeName: "ports or VTEPs", Router.typeName: "networks", VTEPZone.typeName: "VTEPs",
    ]

    /// The refusal in the terms of the API.
    var explanation: String {
        func name(_ type: String, _ id: String) -> String {
            "\(Self.kinds[type] ?? String(type.trimmingPrefix("Neutron"))) \(id.debugDescription)"
        }
        return switch self {
        case .exists(Reservation.typeName, let id): "the address \(id) is in use"
        case .exists(let type, let id): "\(name(type, id)) already exists"
        case .missing(Host.typeName, let id):
            "no agent has registered the host \(id.debugDescription)"
        case .missing(NeutronPort.typeName, let id) where id.hasSuffix("-uplink"):
            "an uplink is part of its router, and takes no firewall or floating IP"
        case .missing(let type, let id): "\(name(type, id)) does not exist"
        case .inUse(let type, let id):
            "\(name(type, id)) is in use; delete what depends on it first"
                + (Self.dependents[type].map { ": its \($0)" } ?? "")
        case .taken(let type, let id): "\(name(type, id)) already has a floating IP"
        case .conflict: "the topology kept changing; try again"
        }
    }
}
