import Datapath
import MidoNetStorage

/// Why the datapath drops a frame before the topology is consulted.
enum DropReason: String, Error, CaseIterable {
    case malformed
    /// IPv6, VLAN tags, and IP protocols without flows.
    case unsupported
    /// A fragment or an ICMP error that belongs to no known flow.
    case unrelated
    /// Above the MTU. The agent does not fragment packets.
    case oversized
    case overloaded = "over the flow limit"
    case unknownSwitch = "coming from an unknown switch"
    case wrongVNI = "having another VNI"
    /// With another machine's MAC or IP address, or one that no machine may have.
    case spoofed
    case tooManyAddresses = "over the limit of MAC addresses"
    case storm = "over the flooding rate"
}

/// The bytes of a real packet, whose headers have been validated.
struct IPv4Packet: Hashable, Sendable {
    enum Kind: Hashable, Sendable {
        case plain(Packet)
        /// An ICMP error. It travels like a reply to the packet that it quotes.
        case error(about: Packet)
        /// It has no ports, and follows its first fragment.
        case laterFragment
    }

    static let minimumHeaderBytes = 20
    private static let icmpHeaderBytes = 8
    private static let echoReply: UInt8 = 0
    private static let unreachable: UInt8 = 3
    private static let echoRequest: UInt8 = 8
    /// Also "time exceeded" and "parameter problem".
    private static let errorTypes: [UInt8] = [unreachable, 11, 12]

    private(set) var bytes: [UInt8]
    private(set) var kind = Kind.laterFragment
    /// The source of the frame in which the packet has entered a bridge.
    var sourceMAC = MACAddress.agent

    init(_ data: ArraySlice<UInt8>) throws(DropReason) {
        bytes = Array(data)
        guard let header = IPv4Header(in: bytes) else { throw .malformed }
        let (body, length) = (header.body.lowerBound, header.body.upperBound)
        bytes.removeLast(bytes.count - length)
        guard let transport = Packet.Transport(rawValue: bytes[9]) else { throw .unsupported }
        if header.isLaterFragment { return }
        if transport == .icmp, Self.errorTypes.contains(bytes[body]) {
            guard !hasMoreFragments, bytes.checksum(of: body..<length) == 0 else {
                throw .malformed
            }
            kind = .error(about: try flow(at: body + Self.icmpHeaderBytes))
        } else {
            kind = .plain(try flow(at: 0))
        }
    }

    var sourceAddress: String { bytes.address(at: 12) }
    var destinationAddress: String { bytes.address(at: 16) }
    var isMulticastOrBroadcast: Bool { bytes[16] >= 224 }
    var forbidsFragmentation: Bool { bytes[6] & 0x40 != 0 }
    var hasMoreFragments: Bool { bytes[6] & 0x20 != 0 }
    /// Equal for all fragments of a datagram.
    var datagramID: [UInt8] { [bytes[4], bytes[5], bytes[9]] + bytes[12..<20] }

    /// Whether this is a TCP segment with SYN and without ACK.
    var opensConnection: Bool {
        guard case .plain(let flow) = kind, flow.transport == .tcp else { return false }
        return bytes[body(of: 0) + 13] & 0x12 == 0x02
    }

    /// The packet after NAT.
    func translated(to flow: Packet) -> [UInt8] {
        var copy = self
        switch kind {
        case .plain(let own): if own != flow { copy.rewrite(at: 0, as: flow) }
        case .laterFragment: copy.rewriteAddresses(at: 0, as: flow)
        case .error:
            let body = body(of: 0)
            copy.rewriteAddresses(at: 0, as: flow)
            copy.rewrite(at: body + Self.icmpHeaderBytes, as: flow.reply)
            copy.bytes.setChecksum(at: body + 2, of: body..<bytes.count)
        }
        return copy.bytes
    }

    /// An ICMP "destination unreachable" for the sender. Errors and later fragments get none (RFC 1122).
    func rejection(_ code: ICMPError.Code, mtu: Int = 0) -> [UInt8]? {
        guard case .plain = kind else { return nil }
        var reply: [UInt8] = [0x45, 0, 0, 0, 0, 0, 0, 0, 64, Packet.Transport.icmp.rawValue, 0, 0]
        reply += bytes[16..<20]
        reply += bytes[12..<16]
        reply += [Self.unreachable, code.number, 0, 0, 0, 0, 0, 0]
        reply += bytes.prefix(body(of: 0) + 8)
        reply[word: 2] = reply.count
        reply[word: 26] = mtu
        reply.setChecksum(at: 10, of: 0..<20)
        reply.setChecksum(at: 22, of: 20..<reply.count)
        return reply
    }

    // MARK: Headers, of the packet itself or of the one that it quotes

    private func body(of start: Int) -> Int { start + Int(bytes[start] & 15) * 4 }

    /// An echo's identifier is the port of the side that pings. The other side has port 0.
    private func flow(at start: Int) throws(DropReason) -> Packet {
        guard let body = IPv4Header.end(in: bytes, at: start), body + 8 <= bytes.count else {
            throw .malformed
        }
        guard let transport = Packet.Transport(rawValue: bytes[start + 9]) else {
            throw .unsupported
        }
        let ports: (Int, Int)
        switch (transport, bytes[body]) {
        case (.tcp, _), (.udp, _): ports = (bytes[word: body], bytes[word: body + 2])
        case (.icmp, Self.echoRequest): ports = (bytes[word: body + 4], 0)
        case (.icmp, Self.echoReply): ports = (0, bytes[word: body + 4])
        case (.icmp, _): throw .unsupported
        }
        return Packet(
            source: Endpoint(bytes.address(at: start + 12), ports.0),
            destination: Endpoint(bytes.address(at: start + 16), ports.1), transport: transport)
    }

    private mutating func rewrite(at start: Int, as flow: Packet) {
        let body = body(of: start)
        if flow.transport == .icmp {
            rewriteAddresses(at: start, as: flow)
            let id = bytes[body] == Self.echoRequest ? flow.source.port : flow.destination.port
            return bytes.replaceWord(at: body + 4, with: id, updating: [body + 2])
        }
        // A quoted TCP header may end before its checksum, and in UDP 0 means that there is none.
        let isUDP = flow.transport == .udp
        let field = body + (isUDP ? 6 : 16)
        let hasChecksum = isUDP ? bytes[word: field] != 0 : field + 2 <= bytes.count
        let checksums = hasChecksum ? [field] : []
        rewriteAddresses(at: start, as: flow, updating: checksums)
        bytes.replaceWord(at: body, with: flow.source.port, updating: checksums)
        bytes.replaceWord(at: body + 2, with: flow.destination.port, updating: checksums)
        if isUDP, hasChecksum, bytes[word: field] == 0 { bytes[word: field] = 0xffff }
    }

    private mutating func rewriteAddresses(
        at start: Int, as flow: Packet, updating others: [Int] = []
    ) {
        let checksums = others + [start + 10]
        for (offset, endpoint) in [(start + 12, flow.source), (start + 16, flow.destination)] {
            let address = Int(UInt32(ipv4: endpoint.address) ?? 0)
            bytes.replaceWord(at: offset, with: address >> 16, updating: checksums)
            bytes.replaceWord(at: offset + 2, with: address, updating: checksums)
        }
    }
}
