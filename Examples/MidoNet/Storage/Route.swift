import FoundationEssentials

/// A route that a router has learned, as the name of its node says it: 68 hexadecimal digits.
public struct Route: Hashable, LosslessStringConvertible, Sendable {
    public var source = Subnet.all
    public var destination: Subnet
    public var gateway: UInt32
    public var weight: UInt32
    /// The router's port behind which the gateway is.
    public var port: UUID

    public init(to destination: Subnet, gateway: UInt32, weight: UInt32 = 100, port: UUID) {
        self.destination = destination
        self.gateway = gateway
        self.weight = weight
        self.port = port
    }

    public var description: String {
        digits(source.address) + digits(source.length)
            + digits(destination.address) + digits(destination.length)
            + digits(gateway) + digits(weight)
            + port.uuidString.lowercased().filter { $0 != "-" }
    }

    private func digits(_ value: some FixedWidthInteger) -> String {
        let text = String(value, radix: 16)
        return String(repeating: "0", count: value.bitWidth / 4 - text.count) + text
    }

    public init?(_ text: String) {
        var rest = text[...]
        func take(_ count: Int) -> Substring {
            defer { rest = rest.dropFirst(count) }
            return rest.prefix(count)
        }
        guard text.utf8.count == 68,
            let from = UInt32(take(8), radix: 16), let fromLength = UInt8(take(2), radix: 16),
            let to = UInt32(take(8), radix: 16), let toLength = UInt8(take(2), radix: 16),
            let gateway = UInt32(take(8), radix: 16), let weight = UInt32(take(8), radix: 16),
            let port = UUID(uuidString: [8, 4, 4, 4, 12].map { take($0) }.joined(separator: "-")),
            fromLength <= 32, toLength <= 32
        else { return nil }
        source = Subnet(address: from, length: fromLength)
        destination = Subnet(address: to, length: toLength)
        self.gateway = gateway
        self.weight = weight
        self.port = port
    }
}
