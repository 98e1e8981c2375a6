import MidoNetStorage

/// Flooding is no way around a firewall: a copy reaches a machine only if a packet for it would.
extension Simulation {
    mutating func checkSender(ofFlooded sent: PortPacket, _ bridge: BridgeView) throws {
        let router = try bridge.network.router.map { try need(.router($0), Router.self) }
        guard try maySend(from: sent.packet.source.address, at: need(.port(sent.port)), router)
        else { throw DropReason.spoofed }
        let egress = bridge.vtepPort
        try filter(Connection(sent.packet, from: sent.port, to: egress), exempt: egress)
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
