/// An ICMP "destination unreachable" message, for the sender of a dropped packet.
struct ICMPError: Hashable, Sendable {
    enum Code: String, Sendable {
        case networkUnreachable = "network unreachable"
        case hostUnreachable = "host unreachable"
        case prohibited = "administratively prohibited"
        case fragmentationNeeded = "fragmentation needed"

        var number: UInt8 {
            switch self {
            case .networkUnreachable: 0
            case .hostUnreachable: 1
            case .fragmentationNeeded: 4
            case .prohibited: 13
            }
        }
    }

    var code: Code
    /// The packet as it was sent.
    var cause: PortPacket
}
