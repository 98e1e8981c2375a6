import MidoNetStorage

/// Flooding is no way around a firewall: a copy reaches a machine only if a packet for it would.
extension Simulation {
    /// A flow goes by the packet's IP address. All other packets are flooded by their MAC address.
    func takesFlow(_ sent: PortPacket, to mac: MACAddress, _ bridge: BridgeView) -> Bool {
        // A packet for a port goes only there, whatever MAC address the sender has chosen.
        let address = sent.packet.destination.address
        if mac == .agent || bridge.reserved.contains(address) { return true }

        // A machine behind a VTEP has flows too. A reply must not wait for that machine's entry.
        let holder = bridge.port(of: mac)
        let isReply = connections[sent].map { $0.sent != sent } ?? false
        if bridge.isFree(address) {
            return sent.port != bridge.vtepPort && (isReply || holder == bridge.vtepPort)
        }

        // A default route may lead through any machine's address, also one that the bridge has forgotten.
        return !bridge.network.subnet.contains(address) && !bridge.isGroup(address)
    }

    /// - Returns: whether the network's VTEPs may get the packet too.
    mutating func checkSender(ofFlooded sent: PortPacket, _ bridge: BridgeView) throws -> Bool {
        let router = try bridge.network.router.map { try need(.router($0), Router.self) }
        guard try maySend(from: sent.packet.source.address, at: need(.port(sent.port)), router)
        else { throw DropReason.spoofed }
        let egress = bridge.vtepPort
        try filter(Connection(sent.packet, from: sent.port, to: egress), exempt: egress)
        return try mayReachVTEPs(sent, bridge)
    }

    /// Both firewalls judge a copy as they would a packet for the receiver's own address.
    mutating func filterCopy(of sent: PortPacket, for port: Port, on network: Network.ID) throws {
        var copy = sent.packet
        copy.destination.address = port.address
        try filter(Connection(copy, from: sent.port, to: port.id), exempt: VTEPPort.id(on: network))
    }

    /// A switch gives a broadcast to all its machines, so the sender must be allowed to reach each.
    mutating func mayReachVTEPs(_ sent: PortPacket, _ bridge: BridgeView) throws(Obstacle) -> Bool {
        if bridge.isFree(sent.packet.destination.address) { return true }

        let subnet = bridge.network.subnet
        for rule in try need(.firewall(sent.port), Firewall.self).rules
        where rule.direction == .outbound && rule.ports.contains(sent.packet.destination.port) {
            let remote = rule.remote
            if remote.length <= subnet.length, remote.contains(subnet.address) {
                return rule.action == .allow
            }
            let isForPort = remote.length == 32 && !bridge.isFree(remote.address.ipv4Text)
            if rule.action != .allow, subnet.contains(remote.address), !isForPort { return false }
        }
        return true
    }
}

extension Connection {
    init(_ packet: Packet, from ingress: Port.ID, to egress: Port.ID) {
        sent = PortPacket(packet: packet, port: ingress)
        received = PortPacket(packet: packet, port: egress)
    }
}
