import MidoNetStorage

/// A network with its tables, as an agent needs it to switch one frame.
struct BridgeView: Sendable {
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
