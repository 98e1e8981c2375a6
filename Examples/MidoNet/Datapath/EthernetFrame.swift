import Datapath

/// A frame that a bridge carries: ARP or IPv4, without a VLAN tag.
struct EthernetFrame: Hashable, Sendable {
    enum Payload: Hashable, Sendable {
        case arp(ARPMessage)
        case ipv4(IPv4Packet)
    }

    private static let headerBytes = 14
    private static let arpType = 0x0806
    private static let ipv4Type = 0x0800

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

    var arpMessage: ARPMessage? { if case .arp(let message) = payload { message } else { nil } }

    /// Receivers believe the address in an ARP message, and the bridge checks the one in the header.
    var hasTwoSources: Bool { source != arpMessage?.senderMAC ?? source }

    var bytes: [UInt8] {
        var header = destination.bytes + source.bytes + [0, 0]
        switch payload {
        case .arp(let message):
            header[word: Self.headerBytes - 2] = Self.arpType
            return header + message.bytes
        case .ipv4(let packet):
            header[word: Self.headerBytes - 2] = Self.ipv4Type
            return header + packet.bytes
        }
    }
}

extension EthernetFrame {
    init(_ bytes: [UInt8], at start: Int = 0) throws(DropReason) {
        guard bytes.count >= start + Self.headerBytes else { throw .malformed }
        destination = MACAddress(in: bytes, at: start)
        source = MACAddress(in: bytes, at: start + MACAddress.byteCount)
        guard source.isUnicast, source != .zero else { throw .malformed }

        let body = bytes[(start + Self.headerBytes)...]
        switch bytes[word: body.startIndex - 2] {
        case Self.arpType: payload = .arp(try ARPMessage(Array(body)))
        case Self.ipv4Type:
            var packet = try IPv4Packet(body)
            packet.sourceMAC = source
            payload = .ipv4(packet)
        default: throw .unsupported
        }
    }

    init(_ message: ARPMessage, to destination: MACAddress) {
        self.init(destination: destination, source: message.senderMAC, payload: .arp(message))
    }
}
