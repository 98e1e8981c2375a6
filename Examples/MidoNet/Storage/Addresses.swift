/// An IPv4 address and a TCP port.
public struct Endpoint: Codable, Hashable, Sendable, LosslessStringConvertible {
    public var address: String
    public var port: Int

    public init(_ address: String, _ port: Int) {
        self.address = address
        self.port = port
    }

    public init?(_ text: String) {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count == 2, UInt32(ipv4: parts[0]) != nil, let port = UInt16(parts[1]) else {
            return nil
        }
        self.init(String(parts[0]), Int(port))
    }

    public var description: String { "\(address):\(port)" }
}

/// An IPv4 prefix, written as `10.0.0.0/24`.
public struct Subnet: Codable, Hashable, Sendable, LosslessStringConvertible {
    public static let all = Subnet(address: 0, length: 0)

    public let address: UInt32
    public let length: UInt8

    public init(address: UInt32, length: UInt8) {
        self.length = min(length, 32)
        self.address = address & ~(.max >> length)
    }

    public init?(_ text: String) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 2, let address = UInt32(ipv4: parts[0]), let length = UInt8(parts[1]),
            length <= 32
        else { return nil }
        self.init(address: address, length: length)
    }

    public init(from decoder: any Decoder) throws {
        self = try decoder.parseString(as: "a subnet", Subnet.init(_:))
    }

    public func encode(to encoder: any Encoder) throws { try description.encode(to: encoder) }

    public func contains(_ other: UInt32) -> Bool { (address ^ other) >> (32 - length) == 0 }

    public func contains(_ other: String) -> Bool { UInt32(ipv4: other).map(contains) ?? false }

    /// Whether a machine may have the address. A /31 has no network or broadcast address (RFC 3021).
    package func isAssignable(_ other: String) -> Bool {
        guard let number = UInt32(ipv4: other), contains(number) else { return false }
        return length >= 31 || ![0, UInt32.max >> length].contains(number - address)
    }

    public var description: String { "\(address.ipv4Text)/\(length)" }
}

extension UInt32 {
    /// Accepts only the canonical form, so that equal addresses are equal strings.
    package init?(ipv4 text: some StringProtocol) {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 4 else { return nil }
        self = 0
        for part in parts {
            guard let byte = UInt8(part), String(byte) == part else { return nil }
            self = self << 8 | UInt32(byte)
        }
    }

    package var ipv4Text: String {
        "\(self >> 24).\(self >> 16 & 255).\(self >> 8 & 255).\(self & 255)"
    }
}
