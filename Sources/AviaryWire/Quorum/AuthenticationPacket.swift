package import NIOCore

/// A SASL message between members. It comes first on the quorum port, and after the initial message
/// on the election port.
///
/// Source: QuorumAuthPacket and QuorumAuth, ZooKeeper 3.9.5.
package struct AuthenticationPacket: Hashable, Sendable {
    package enum Status: Int32, Sendable {
        case failed = -1
        case inProgress = 0
        case succeeded = 1
    }

    private static let magic: Int64 = 0x5F24_3501_3501_EDCC
    /// No other message between members begins with this byte.
    package static let firstByte: UInt8 = 0x5F
    /// The first four bytes, as read by a receiver that expects a frame length.
    package static let apparentLength = Int32(magic >> 32)

    package var status: Status
    package var token: [UInt8]

    package init(_ status: Status, _ token: [UInt8] = []) {
        self.status = status
        self.token = token
    }

    /// Parses the first packet, and returns it with its end offset; nil if it is incomplete.
    package static func first(
        in bytes: RawSpan, maximumTokenBytes: Int
    ) throws(WireError) -> (packet: AuthenticationPacket, end: Int)? {
        let headLength = 16
        guard bytes.byteCount >= headLength else { return nil }
        var reader = JuteReader(bytes)
        let magic = try reader.readLong()
        guard magic == Self.magic else {
            throw .unknownType(Int32(truncatingIfNeeded: magic >> 32))
        }
        let code = try reader.readInt()
        guard let status = Status(rawValue: code) else { throw .unknownType(code) }
        let length = try reader.readInt()
        // A server that does not authenticate sends no token.
        guard length >= -1, length <= maximumTokenBytes else { throw .lengthOutOfBounds(length) }
        guard length > 0 else { return (AuthenticationPacket(status), headLength) }
        guard reader.remaining >= Int(length) else { return nil }
        let end = headLength + Int(length)
        let token = [UInt8](copying: reader.span(headLength..<end))
        return (AuthenticationPacket(status, token), end)
    }

    package func write(to buffer: inout ByteBuffer) {
        buffer.writeInteger(Self.magic)
        buffer.writeInteger(status.rawValue)
        buffer.writeJute(token)
    }
}
