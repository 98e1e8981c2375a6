import Datapath

/// An Ethernet frame whose headers have been validated.
struct Frame: Sendable {
    static let headerBytes = 14
    static let ipv4 = 0x0800
    static let arp = 0x0806

    let bytes: [UInt8]
    /// Nil unless the frame is IPv4.
    let ip: IPv4Header?

    /// Nil if the frame is malformed.
    init?(_ bytes: [UInt8]) {
        guard bytes.count >= Self.headerBytes else { return nil }
        self.bytes = bytes
        ip = bytes[word: 12] == Self.ipv4 ? IPv4Header(in: bytes, at: Self.headerBytes) : nil
        if etherType == Self.ipv4, ip == nil { return nil }
    }

    var etherType: Int { bytes[word: 12] }

    /// Nil unless the frame has a TCP or UDP header.
    var ports: (source: Int, destination: Int)? {
        guard let ip, !ip.isLaterFragment,
            ip.transport == IPv4Header.tcp || ip.transport == IPv4Header.udp
        else { return nil }
        return (bytes[word: ip.body.lowerBound], bytes[word: ip.body.lowerBound + 2])
    }

    /// The same on all hosts, and for both directions of a connection. The fragments of a datagram go by
    /// their addresses alone.
    var flowHash: UInt64 {
        guard ip != nil else {
            return UInt64(bigEndian: bytes[0..<6]).mixed &+ UInt64(bigEndian: bytes[6..<12]).mixed
        }
        let hasMoreFragments = bytes[20] & 0x20 != 0
        let (source, destination) = hasMoreFragments ? (0, 0) : ports ?? (0, 0)
        return (UInt64(bigEndian: bytes[26..<30]) << 16 | UInt64(source)).mixed
            &+ (UInt64(bigEndian: bytes[30..<34]) << 16 | UInt64(destination)).mixed
    }
}

extension UInt64 {
    init(bigEndian bytes: ArraySlice<UInt8>) { self = bytes.reduce(0) { $0 << 8 | UInt64($1) } }

    /// The finalizer of SplitMix64. Swift's `Hasher` differs between processes.
    var mixed: UInt64 {
        var value = (self ^ self >> 30) &* 0xbf58_476d_1ce4_e5b9
        value = (value ^ value >> 27) &* 0x94d0_49bb_1331_11eb
        return value ^ value >> 31
    }
}
