import Datapath

/// A datagram on the agent's socket that is not from an agent.
struct VXLANDatagram: Hashable, Sendable {
    let bytes: [UInt8]
    /// An IPv4 address.
    let sender: String
}

/// An Ethernet frame with its VXLAN header (RFC 7348).
struct VXLANFrame: Hashable, Sendable {
    /// The UDP port at both ends. A VTEP's database has no place for another.
    static let udpPort = 4789
    /// The only flag. A receiver ignores all other bits besides the VNI.
    private static let hasVNI: UInt8 = 0x08
    private static let headerBytes = 8

    var vni: Int
    var frame: EthernetFrame

    var bytes: [UInt8] {
        var header = [Self.hasVNI, 0, 0, 0]
        withUnsafeBytes(of: UInt32(truncatingIfNeeded: vni << 8).bigEndian) { header += $0 }
        return header + frame.bytes
    }
}

extension VXLANFrame {
    init(_ bytes: [UInt8]) throws(DropReason) {
        guard bytes.count >= Self.headerBytes, bytes[0] & Self.hasVNI != 0 else { throw .malformed }
        vni = bytes[word: 4] << 8 | Int(bytes[6])
        frame = try EthernetFrame(bytes, at: Self.headerBytes)
    }
}
