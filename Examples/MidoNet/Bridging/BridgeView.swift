import MidoNetStorage

/// A network with its tables, as an agent needs it to switch one frame.
struct BridgeView: Sendable {
    /// Multicast addresses, and those above them up to the broadcast address.
    private static let groups = Subnet(address: 0xe000_0000, length: 3)

    let network: Network
    let macTable: Bridge
    let arpTable: ARPBroker
    /// The addresses of ports and load balancers.
    let reserved: Set<String>
    let vteps: [VTEPTunnel]

    init(of id: Network.ID, in known: [Tag: any Sendable]) throws(Obstacle) {
        network = try known.need(.network(id))
        macTable = try known.need(.macTable(id))
        arpTable = try known.need(.arpTable(.network(id)))
        reserved = try known.need(.reservedAddresses(id))
        let hasVTEPs = network.vteps != nil && !(known[.vtepTunnels] is TopologyReader.Denied)
        let tunnels: [VTEPTunnel] = hasVTEPs ? try known.need(.vtepTunnels) : []
        vteps = tunnels.filter { $0.network == id }
    }

    var vtepPort: Port.ID { VTEPPort.id(on: network.id) }

    /// Whether a machine behind a VTEP may have the address.
    func isFree(_ address: String) -> Bool {
        network.subnet.isAssignable(address) && !reserved.contains(address)
    }

    /// Whether the address is a multicast or broadcast address, including the subnet's own.
    func isGroup(_ address: String) -> Bool {
        let last = (network.subnet.address | UInt32.max >> network.subnet.length).ipv4Text
        return Self.groups.contains(address)
            || address == last && !network.subnet.isAssignable(last)
    }

    /// Nil for a free address, and for a load balancer's.
    func port(with address: String, in known: [Tag: any Sendable]) throws(Obstacle) -> Port.ID? {
        guard reserved.contains(address) else { return nil }
        let owner: String = try known.need(.owner(address, network.id))

        // A load balancer and a port may have the same name.
        guard let router = network.router,
            try known.need(.router(router), Router.self).pools.contains(owner)
        else { return owner }
        return try known.need(.pool(owner), Pool.self).address == address ? nil : owner
    }

    /// The port that holds an address, which may be that of the VTEPs.
    func port(of mac: MACAddress) -> Port.ID? {
        if let port = macTable.port(of: "\(mac)") { return port }
        guard !vteps.isEmpty, mac.isUnicast else { return nil }
        return arpTable.addresses(at: "\(mac)").contains(where: isFree) ? vtepPort : nil
    }

    /// The ARP entry for an address, unless it is left from an earlier owner. A free one has no owner.
    func mac(of address: String, owner: Port.ID?) -> MACAddress? {
        guard owner != nil || !vteps.isEmpty && isFree(address),
            let entry = arpTable.cached(address), macTable.port(of: entry.mac) == owner
        else { return nil }
        return MACAddress(entry.mac)
    }
}
