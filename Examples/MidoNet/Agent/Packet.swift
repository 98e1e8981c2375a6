import MidoNetStorage

/// A packet's 5-tuple. A simulated packet consists of nothing else.
struct Packet: Codable, Hashable, Sendable, CustomStringConvertible {
    enum Transport: UInt8, Codable, Sendable {
        case icmp = 1
        case tcp = 6
        case udp = 17
    }

    /// Virtual machines accept connections on these ports.
    static let servicePorts = 0..<1024

    var source: Endpoint
    var destination: Endpoint
    var transport = Transport.tcp

    var reply: Packet { Packet(source: destination, destination: source, transport: transport) }
    var description: String {
        (transport == .tcp ? "" : "\(transport):") + "\(source)>\(destination)"
    }
}

/// TCP is left out, as in the flow state of releases that knew no other transport.
extension Packet {
    private enum CodingKeys: CodingKey { case source, destination, transport }

    init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        source = try fields.decode(Endpoint.self, forKey: .source)
        destination = try fields.decode(Endpoint.self, forKey: .destination)
        transport = try fields.decodeIfPresent(Transport.self, forKey: .transport) ?? .tcp
    }

    func encode(to encoder: any Encoder) throws {
        var fields = encoder.container(keyedBy: CodingKeys.self)
        try fields.encode(source, forKey: .source)
        try fields.encode(destination, forKey: .destination)
        if transport != .tcp { try fields.encode(transport, forKey: .transport) }
    }
}

/// A packet at a virtual port. Addresses alone are ambiguous, since tenants can use the same subnet.
struct PortPacket: Codable, Hashable, Sendable {
    var packet: Packet
    var port: Port.ID

    var reply: PortPacket { PortPacket(packet: packet.reply, port: port) }

    /// The packet as flows and connections know it.
    var tracked: PortPacket { PortPacket(packet: packet, port: Port.tracked(port)) }
}

extension Port {
    /// Connections know all of a router's uplinks by the first one's id, so they can move between them.
    static func tracked(_ id: ID) -> ID {
        id.utf8.firstIndex { $0 == NeutronUplink.separator.value }.map { String(id[..<$0]) } ?? id
    }
}
