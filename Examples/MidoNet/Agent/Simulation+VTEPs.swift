import MidoNetStorage

/// Packets between a network's ports and the machines behind its real VTEPs. They are only bridged: a
/// switch has tunnels to the hosts of that network's ports, and to no others.
extension Simulation {
    /// Any assignable address of the subnet that the API has not given away may be a machine's.
    mutating func isBehindVTEP(_ address: String, on network: Network) throws(Obstacle) -> Bool {
        guard network.vteps != nil, network.subnet.isAssignable(address),
            !isDenied(.hasRealVTEP(network.id)), try need(.hasRealVTEP(network.id), Bool.self)
        else { return false }

        // Without a tag, so that a new port does not end the flows between the other ports.
        let reserved: Set<String> = try known.need(.reservedAddresses(network.id))
        return !reserved.contains(address)
    }

    /// The sender's own host puts the packet into the tunnel to the switch.
    mutating func run(_ sent: PortPacket, from ingress: Port, toVTEPOn network: Network.ID)
        throws(Obstacle) -> Outcome
    {
        findings.tags.insert(.reservedAddresses(network))
        guard sent.packet.source.address == ingress.address else {
            throw .dropped(reason: "routed packets do not reach a VTEP")
        }
        guard let host = ingress.host else { throw .dropped(reason: "port \(ingress.id) is down") }

        let egress = VTEPPort.id(on: network)
        let connection = try bridge(sent, to: egress, on: network)
        note(
            "no port has \(sent.packet.destination.address), so it goes to a VTEP",
            .hasRealVTEP(network))
        return (connection, egress, host, try need(.tunnel(host)))
    }

    /// The agent has checked the packet's addresses already.
    mutating func run(_ sent: PortPacket, fromVTEPOn network: Network.ID) throws(Obstacle)
        -> Outcome
    {
        let owner: Port.ID = try need(.owner(sent.packet.destination.address, network))
        let egress: Port = try need(.port(owner))
        guard egress.has(sent.packet.destination.address, on: network) else {
            throw .dropped(reason: "no port has the address \(sent.packet.destination.address)")
        }

        let connection = try bridge(sent, to: egress.id, on: network)
        let host = try activeHost(of: egress)
        return (connection, egress.id, host, try need(.tunnel(host)))
    }

    /// Finds or opens a connection without NAT, if the firewall of its virtual machine allows it.
    private mutating func bridge(_ sent: PortPacket, to egress: Port.ID, on network: Network.ID)
        throws(Obstacle) -> Connection
    {
        let proposed = Connection(sent.packet, from: sent.port, to: egress)
        let connection = connections[sent] ?? proposed
        guard connection.translation(of: sent) == proposed.received else {
            throw .dropped(reason: "the address has moved to another port")
        }
        guard connections.rival(of: connection) == nil else {
            throw .dropped(reason: "another connection has these addresses")
        }

        try filter(connection, exempt: VTEPPort.id(on: network))
        return connection
    }
}
