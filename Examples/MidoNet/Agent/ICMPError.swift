/// An ICMP "destination unreachable" message, for the sender of a dropped packet.
struct ICMPError: Hashable, Sendable {
    enum Code: String, Sendable {
        case networkUnreachable = "network unreachable"
        case hostUnreachable = "host unreachable"
        case prohibited = "administratively prohibited"
    }

    var code: Code
    /// The packet as it was sent.
    var cause: PortPacket
}
