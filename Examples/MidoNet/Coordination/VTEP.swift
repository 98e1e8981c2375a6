import AviaryRecipes

/// A switch outside of the virtual network whose tables somebody has to keep up to date.
struct VTEP: StoredObject, Hashable {
    static let typeName = "Vtep"
    var id: String
    var managementAddress: String
    var zone: String?
    /// The virtual network that it is bound to.
    var network: String?
}

/// Hosts that share tunnels with VTEPs, which are switches outside of the virtual network.
struct VTEPZone: StoredObject {
    struct Host: Codable, Hashable, Sendable {
        var id: String
        var tunnelAddress: String
        /// How often it should be chosen as flooding proxy; 0 for never.
        var weight: Int
    }

    static let typeName = "TunnelZone"
    var id: String
    var hosts: [Host]
}
