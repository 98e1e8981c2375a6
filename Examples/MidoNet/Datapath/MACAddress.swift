/// An Ethernet address, written as `02:00:00:00:00:01`.
struct MACAddress: Codable, Hashable, Sendable, LosslessStringConvertible {
    static let byteCount = 6
    static let zero = MACAddress(bits: 0)
    static let broadcast = MACAddress(bits: 0xffff_ffff_ffff)
    /// That of gateways and load balancers. It is the same on all hosts, so that a machine's ARP cache
    /// survives a migration.
    static let agent = MACAddress(bits: 0x064d_4944_4f01)

    private let bits: UInt64

    var bytes: [UInt8] { withUnsafeBytes(of: bits.bigEndian) { Array($0.suffix(Self.byteCount)) } }

    var isUnicast: Bool { bits >> 40 & 1 == 0 }

    var description: String {
        bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined(separator: ":")
    }
}

extension MACAddress {
    init(in frame: [UInt8], at offset: Int) {
        bits = frame[offset..<offset + Self.byteCount].reduce(0) { $0 << 8 | UInt64($1) }
    }

    init?(_ text: String) {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        let bytes = parts.compactMap { UInt8($0, radix: 16) }
        guard parts.count == Self.byteCount, bytes.count == Self.byteCount else { return nil }
        self.init(in: bytes, at: 0)
    }
}
