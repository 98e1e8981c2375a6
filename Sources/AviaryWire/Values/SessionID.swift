/// A session id, unique in the ensemble. Its top byte is the id of the server that opened the session.
/// The order of two ids does not show which session is older.
public struct SessionID: Hashable, Comparable, Sendable, CustomStringConvertible {
    public var rawValue: Int64

    public init(_ rawValue: Int64) {
        self.rawValue = rawValue
    }

    public static let none = SessionID(0)

    /// - Parameter randomBits: the id takes 55 of them.
    package init(server: UInt8, hasSecretMark: Bool, randomBits: UInt64) {
        let mark = hasSecretMark ? Self.secretMark : 0
        self.init(Int64(bitPattern: UInt64(server) << 56 | mark | randomBits >> 9))
    }

    /// Whether the server that opened the session had a session secret. Apache's ids reach this bit
    /// only after 17 years of uptime.
    package var hasSecretMark: Bool { UInt64(bitPattern: rawValue) & Self.secretMark != 0 }

    private static var secretMark: UInt64 { 1 << 55 }

    public static func < (left: SessionID, right: SessionID) -> Bool {
        left.rawValue < right.rawValue
    }

    /// Dictionaries call this instead of `hash(into:)`. Every write looks up its session, and
    /// SipHash is unnecessary because servers choose the ids.
    public func _rawHashValue(seed: Int) -> Int {
        let product = UInt64(truncatingIfNeeded: rawValue ^ Int64(seed)).multipliedFullWidth(
            by: 0x9E37_79B9_7F4A_7C15)
        return Int(truncatingIfNeeded: product.high ^ product.low)
    }

    public var description: String { "0x" + String(UInt64(bitPattern: rawValue), radix: 16) }

    /// The 16-byte password for resuming the session on a server without a session secret. It is
    /// derived from the id, so whoever knows the id can resume the session.
    ///
    /// Source: ZooKeeperServer.generatePasswd (`java.util.Random` seeded with the id), 3.9.5.
    package var password: [UInt8] {
        let mask: UInt64 = 1 << 48 - 1
        var seed = (UInt64(bitPattern: rawValue) ^ 0xB341_5C00 ^ 0x5_DEEC_E66D) & mask
        var bytes: [UInt8] = []
        bytes.reserveCapacity(16)
        for _ in 0..<4 {
            seed = (seed &* 0x5_DEEC_E66D &+ 11) & mask
            let word = UInt32(truncatingIfNeeded: seed >> 16)
            for shift in stride(from: 0, to: 32, by: 8) {
                bytes.append(UInt8(truncatingIfNeeded: word >> UInt32(shift)))
            }
        }
        return bytes
    }
}
