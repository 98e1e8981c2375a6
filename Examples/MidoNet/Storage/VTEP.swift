public import AviaryRecipes

/// A switch outside of the virtual network whose tables a cluster node keeps up to date.
public struct VTEP: StoredObject, Hashable {
    /// The port of a real switch whose machines join the network.
    public struct Binding: Codable, Hashable, Sendable {
        /// VXLAN has 24 bits for it, and switches reserve 0.
        public static let validVNIs = 1...0xff_ffff

        /// As the switch names it.
        public var physicalPort: String
        /// Identifies the network in VXLAN frames.
        public var vni: Int

        public init(physicalPort: String, vni: Int) {
            self.physicalPort = physicalPort
            self.vni = vni
        }
    }

    public static let typeName = "Vtep"
    public var id: String
    public var managementAddress: String
    public var zone: String?
    /// The virtual network that it is bound to.
    public var network: String?
    /// Nil for a simulated switch.
    public var binding: Binding?

    public init(
        id: String, managementAddress: String, zone: String? = nil, network: String? = nil,
        binding: Binding? = nil
    ) {
        self.id = id
        self.managementAddress = managementAddress
        self.zone = zone
        self.network = network
        self.binding = binding
    }
}

/// Hosts that share tunnels with VTEPs. One of them is elected as the VTEPs' flooding proxy.
public struct VTEPZone: StoredObject {
    public struct Host: Codable, Hashable, Sendable {
        public var id: String
        public var tunnelAddress: String
        /// How often it should be chosen as flooding proxy; 0 for never.
        public var weight: Int

        package init(id: String, tunnelAddress: String, weight: Int) {
            self.id = id
            self.tunnelAddress = tunnelAddress
            self.weight = weight
        }
    }

    public static let typeName = "TunnelZone"
    public var id: String
    public var hosts: [Host]
    var vteps: [String]?

    package init(id: String, hosts: [Host]) {
        self.id = id
        self.hosts = hosts
    }
}
