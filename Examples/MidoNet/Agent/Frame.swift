import MidoNetStorage

/// A datagram between agents. `from` is the sender's tunnel address.
enum Frame: Codable, Hashable, Sendable {
    /// A packet for one of the receiver's ports, and how it entered the virtual network.
    case packet(PortPacket, origin: PortPacket, from: String)
    /// Goes ahead of a flow's first packet, so that the receiver needs no lookup.
    case flowState(Connection, from: String)
    /// The flow state of this packet has not arrived.
    case flowStateMissing(PortPacket)
    /// For the receiver's own ports on a network.
    case broadcast(Broadcast, Network.ID)
    /// From a VTEP to its flooding proxy, which replicates it to all hosts.
    case flood(Packet, Network.ID)
}

enum Broadcast: Codable, Hashable, Sendable {
    case arpRequest(address: String)
    case packet(Packet)
}
