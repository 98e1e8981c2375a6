import NIOCore

/// Requests that a learner forwards together, as their packets in one buffer. The learner writes its
/// clients' requests straight into it, and the leader's run is a slice of its socket read.
package struct RequestRun: Hashable, Sendable {
    /// A request without its record.
    package struct Header: Hashable, Sendable {
        /// The bytes of a packet's data before the record: the session, the cxid and the type.
        static let byteCount = 16

        package let session: SessionID
        package let cxid: Int32
        /// The raw op code, which need not be a known `OpCode`.
        package let type: Int32
        /// The connection's identities. Nil for a request that the server itself originates.
        package let identities: [Identity]?

        package init(session: SessionID, cxid: Int32, type: Int32, identities: [Identity]?) {
            self.session = session
            self.cxid = cxid
            self.type = type
            self.identities = identities
        }
    }

    /// The packets have passed the link's own limit, or were written here.
    private static let decoder = QuorumPacketDecoder(maximumLength: Int(Int32.max))

    package private(set) var count: Int
    private(set) var packets: ByteBuffer

    package init() { self.init(count: 0, packets: ByteBuffer()) }

    /// A run of one.
    package init(_ request: ForwardedRequest) {
        self.init()
        append(request.header, body: request.body)
    }

    /// - Precondition: `packets` are `count` REQUEST packets, each with a whole header.
    init(count: Int, packets: ByteBuffer) {
        self.count = count
        self.packets = packets
    }

    package var isEmpty: Bool { count == 0 }
    /// The size of the packets.
    package var byteCount: Int { packets.readableBytes }

    // MARK: Writing

    package mutating func append(_ header: Header, body: RawSpan) {
        let length = Header.byteCount + body.byteCount
        let byteCount = QuorumPacket.byteCount(dataByteCount: length, identities: header.identities)
        packets.writeFields(byteCount: byteCount) { fields in
            fields.write(QuorumPacket.Kind.request.rawValue)
            fields.write(Zxid.none.rawValue)
            fields.write(Int32(length))
            fields.write(header.session.rawValue)
            fields.write(header.cxid)
            fields.write(header.type)
            fields.writeBytes(body)
            QuorumPacket.write(header.identities, to: &fields)
        }
        count += 1
    }

    // MARK: Reading

    /// Offers the requests to `take`, each in place, and removes them until it declines one.
    @inline(__always)
    package mutating func removeFirst(
        _ memo: inout IdentityMemo, while take: (borrowing Header, _ body: RawSpan) -> Bool
    ) {
        let buffer = packets
        let taken = try? Self.offer(buffer.readableBytesSpan, &memo, to: take)
        guard let taken else { preconditionFailure("a run has only whole requests") }
        count -= taken.count
        packets.moveReaderIndex(forwardBy: taken.byteCount)
    }

    @inline(__always)
    private static func offer(
        _ bytes: RawSpan, _ memo: inout IdentityMemo, to take: (borrowing Header, RawSpan) -> Bool
    ) throws(WireError) -> (count: Int, byteCount: Int) {
        var (count, offset) = (0, 0)
        while let packet = try decoder.nextPacket(in: bytes, from: offset) {
            guard let range = packet.data else { throw .unexpectedNull }
            let identities = try memo.read(bytes.extracting(packet.identities))
            var data = JuteReader(bytes.extracting(range))
            let header = Header(
                session: SessionID(try data.readLong()), cxid: try data.readInt(),
                type: try data.readInt(), identities: identities)
            guard take(header, data.span(data.position..<range.count)) else { break }

            count += 1
            offset = packet.end
        }
        return (count, offset)
    }

    /// Splits off the first request as a run of its own.
    package mutating func splitFirst() -> RequestRun? {
        let buffer = packets
        let bytes = buffer.readableBytesSpan
        guard let first = try? Self.decoder.nextPacket(in: bytes, from: 0),
            let packet = packets.readSlice(length: first.end)
        else { return nil }
        count -= 1
        return RequestRun(count: 1, packets: packet)
    }

    /// Copies of the requests.
    package var requests: [ForwardedRequest] {
        var (rest, memo) = (self, IdentityMemo())
        var requests: [ForwardedRequest] = []
        rest.removeFirst(&memo) { header, body in
            requests.append(ForwardedRequest(header, body: body))
            return true
        }
        return requests
    }
}
