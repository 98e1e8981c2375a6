import AviaryWire

/// The addresses that an `ip` entry allows: `10.0.0.1`, `10.0.0.0/8`, `::1`, `fe80::/10`.
struct IPRange: Sendable {
    private let address: IPAddress
    private let prefixLength: UInt8

    init?(_ text: ByteString) {
        let bytes = text.bytes
        let slash = bytes.firstIndex(of: UInt8(ascii: "/"))
        guard let address = IPAddress(bytes.raw.extracting(first: slash ?? bytes.count)) else {
            return nil
        }

        let bitCount: UInt8 = address.isIPv6 ? 128 : 32
        let given = slash.map { UInt8(String(decoding: bytes[($0 + 1)...], as: UTF8.self)) }
        guard let prefixLength = given ?? bitCount, prefixLength <= bitCount else { return nil }
        self.address = address
        self.prefixLength = prefixLength
    }

    func contains(_ other: IPAddress) -> Bool {
        other.isIPv6 == address.isIPv6
            && (other.bits ^ address.bits).leadingZeroBitCount >= prefixLength
    }

    /// Whether a client with these identities connects from this range.
    func contains(anyOf identities: [Identity]) -> Bool {
        identities.contains { $0.isAddress && IPAddress($0.id.bytes.raw).map(contains) == true }
    }
}
