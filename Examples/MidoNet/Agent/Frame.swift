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
    case ip([UInt8], source: MACAddress, key: Int64, from: String)
    case tunnelKeyMissing(Int64)
    case flooded(FloodedFrame)

    /// JSON, except for `ip`: a one, the key, the source, the length and text of `from`, and the packet.
    static let codec = Codec<Frame> { frame in
        guard case .ip(let packet, let source, let key, let from) = frame else {
            return try Codec.json.encode(frame)
        }
        var bytes: [UInt8] = [1]
        bytes.reserveCapacity(16 + from.utf8.count + packet.count)
        withUnsafeBytes(of: key.bigEndian) { bytes += $0 }
        bytes += source.bytes
        bytes.append(UInt8(clamping: from.utf8.count))
        bytes += from.utf8.prefix(255)
        bytes += packet
        return bytes
    } decode: { bytes in
        if bytes.first == UInt8(ascii: "{") { return try Codec.json.decode(bytes) }
        // VXLAN frames arrive on the same socket, and are refused here.
        guard bytes.first == 1, bytes.count >= 16, case let start = 16 + Int(bytes[15]),
            start <= bytes.count
        else { throw DropReason.malformed }
        return .ip(
            Array(bytes[start...]), source: MACAddress(in: bytes, at: 9),
            key: bytes[1..<9].reduce(0) { $0 << 8 | Int64($1) },
            from: String(decoding: bytes[16..<start], as: UTF8.self))
    }
}

enum Broadcast: Codable, Hashable, Sendable {
    case arpRequest(address: String)
    case packet(Packet)
}
