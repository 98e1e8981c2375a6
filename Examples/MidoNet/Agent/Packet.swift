import MidoNetStorage

/// A simulated packet has only addresses.
struct Packet: Codable, Hashable, Sendable, CustomStringConvertible {
    /// Virtual machines accept connections on these ports.
    static let servicePorts = 0..<1024

    var source: Endpoint
    var destination: Endpoint

    var reply: Packet { Packet(source: destination, destination: source) }
    var description: String { "\(source)>\(destination)" }
}

/// A packet at a virtual port. Addresses alone are ambiguous, since tenants can use the same subnet.
struct PortPacket: Codable, Hashable, Sendable {
    var packet: Packet
    var port: Port.ID

    var reply: PortPacket { PortPacket(packet: packet.reply, port: port) }
}
