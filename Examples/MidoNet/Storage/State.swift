import AviaryClient
import AviaryRecipes

extension Path {
    /// What agents and cluster nodes share of a kind: `models`, `tables`, `state`. This path is the root.
    package func store(_ kind: String) -> Path { self / "zoom" / "0" / kind }

    /// What a host says of an object, or the cluster.
    package func state(_ key: StateKey, of type: String, _ id: String, by namespace: String) -> Path
    {
        store("state") / namespace / type / id / key.name
    }

    package func macTable(of network: Network.ID, vlan: Int = 0) -> Path {
        store("tables") / "Network" / network / "mac_table" / "\(vlan)"
    }

    package func arpTable(of device: Device) -> Path {
        switch device {
        case .network(let id): store("tables") / "Network" / id / "arp_table"
        case .router(let id): store("tables") / "Router" / id / "arp_table"
        }
    }

    package func routingTable(of router: Router.ID) -> Path {
        store("tables") / "Router" / router / "routing_table"
    }
}

extension StateKey {
    /// Of a host: that its agent runs.
    package static let alive = StateKey("alive", .first)
    /// Of a host: what its agent tells of itself.
    package static let host = StateKey("host", .last)
    /// Of a host: that it runs containers, and how many.
    package static let container = StateKey("container", .last, isFailFast: true)
    /// Of a port: that it works.
    package static let active = StateKey("active", .last)
    /// Of a port: what its BGP daemon says.
    package static let bgp = StateKey("bgp", .last)
    /// Of a container, or a member of a pool.
    package static let status = StateKey("status", .last)
    /// Of a VTEP: which cluster node controls it.
    package static let vxgwManager = StateKey("vxgw_manager", .first)
    /// Of a zone: which host is its flooding proxy.
    package static let floodingProxy = StateKey("flooding_proxy", .last)
}
