import AviaryRecipes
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
    /// Follows `flowState`, and gives a flow of real packets a short name.
    case tunnelKey(Int64, origin: PortPacket, received: PortPacket)
    /// A real packet, after NAT.
    case ip([UInt8], key: Int64, from: String)
    case tunnelKeyMissing(Int64)

    /// JSON, except for `ip`: a zero, the key, the length and text of `from`, and the packet.
    static let codec = Codec<Frame> { frame in
        guard case .ip(let packet, let key, let from) = frame else {
            return try Codec.json.encode(frame)
        }
        var bytes: [UInt8] = [0]
        bytes.reserveCapacity(10 + from.utf8.count + packet.count)
        withUnsafeBytes(of: key.bigEndian) { bytes += $0 }
        bytes.append(UInt8(clamping: from.utf8.count))
        bytes += from.utf8.prefix(255)
        bytes += packet
        return bytes
    } decode: { bytes in
        if bytes.first == UInt8(ascii: "{") { return try Codec.json.decode(bytes) }
        // VXLAN frames arrive on the same socket, and are refused here.
        guard bytes.first == 0, bytes.count >= 10, case let start = 10 + Int(bytes[9]),
            start <= bytes.count
        else {
            throw DropReason.malformed
        }
        return .ip(
            Array(bytes[start...]), key: bytes[1..<9].reduce(0) { $0 << 8 | Int64($1) },
            from: String(decoding: bytes[10..<start], as: UTF8.self))
    }
}

enum Broadcast: Codable, Hashable, Sendable {
    case arpRequest(address: String)
    case packet(Packet)
}
