import AviaryRecipes
import MidoNetStorage

extension ObjectStoreError {
    /// The refusal in the terms of the API.
    var explanation: String {
        func name(_ type: String, _ id: String) -> String {
            "\(type.trimmingPrefix("Neutron")) \(id.debugDescription)"
        }
        return switch self {
        case .exists(Reservation.typeName, let id): "the address \(id) is in use"
        case .exists(let type, let id): "\(name(type, id)) already exists"
        case .missing(Host.typeName, let id):
            "no agent has registered the host \(id.debugDescription)"
        case .missing(NeutronPort.typeName, let id) where id.hasSuffix("-uplink"):
            "an uplink is part of its router"
        case .missing(let type, let id): "\(name(type, id)) does not exist"
        case .inUse(let type, let id):
            "\(name(type, id)) is in use; delete what depends on it first"
        case .taken(let type, let id): "\(name(type, id)) already has a floating IP"
        case .conflict: "the topology kept changing; try again"
        }
    }
}
