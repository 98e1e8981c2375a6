import Datapath

/// A datagram on the agent's socket that is not from an agent.
struct VXLANDatagram: Hashable, Sendable {
    let bytes: [UInt8]
    /// An IPv4 address.
    let sender: String
}

/// An Ethernet frame with its VXLAN header (RFC 7348).
struct VXLANFrame: Hashable, Sendable {
    enum Payload: Hashable, Sendable {
        case arp(ARPMessage)
        case ipv4(IPv4Packet)
    }

    /// The UDP port at both ends. A VTEP's database has no place for another.
    static let udpPort = 4789
    /// The only flag. A receiver ignores all other bits besides the VNI.
    private static let hasVNI: UInt8 = 0x08
    /// Those of VXLAN and Ethernet.
    private static let headerBytes = 8 + 14
    private static let arpType = 0x0806
    private static let ipv4Type = 0x0800

    var vni: Int
    var destination: MACAddress
    var source: MACAddress
    var payload: Payload

    /// The IPv4 address that the frame's sender claims.
    var sourceAddress: String {
        switch payload {
        case .arp(let message): message.senderAddress
        case .ipv4(let packet): packet.sourceAddress
        }
    }

    /// Whether a machine that has no address yet asks if one is in use.
    var isARPProbe: Bool {
        guard case .arp(let message) = payload else { return false }
        return message.senderAddress == ARPMessage.unspecifiedAddress
    }

    var bytes: [UInt8] {
        var bytes = [Self.hasVNI, 0, 0, 0]
        withUnsafeBytes(of: UInt32(truncatingIfNeeded: vni << 8).bigEndian) { bytes += $0 }
        bytes += destination.bytes + source.bytes + [0, 0]

        switch payload {
        case .arp(let message):
            bytes[word: Self.headerBytes - 2] = Self.arpType
            return bytes + message.bytes
        case .ipv4(let packet):
            bytes[word: Self.headerBytes - 2] = Self.ipv4Type
            return bytes + packet.bytes
        }
    }
}

extension VXLANFrame {
    /// Accepts ARP and unicast IPv4, so no other broadcast gets any further.
    init(_ bytes: [UInt8]) throws(DropReason) {
        guard bytes.count >= Self.headerBytes, bytes[0] & Self.hasVNI != 0 else { throw .malformed }
        vni = bytes[word: 4] << 8 | Int(bytes[6])
        destination = MACAddress(in: bytes, at: 8)
        source = MACAddress(in: bytes, at: 14)
        guard source.isUnicast else { throw .malformed }

        let body = bytes[Self.headerBytes...]
        switch bytes[word: Self.headerBytes - 2] {
        case Self.arpType: payload = .arp(try ARPMessage(Array(body)))
        case Self.ipv4Type where destination.isUnicast: payload = .ipv4(try IPv4Packet(body))
        default: throw .unsupported
        }
    }
}
