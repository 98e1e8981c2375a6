import NIOCore

/// A packet's header, and the positions of its other fields in the buffer.
package struct PacketLayout: Sendable {
    /// See `QuorumPacket`.
    package let type: Int32
    package let zxid: Zxid
    /// The range of the payload; nil if the payload is null.
    let data: Range<Int>?
    /// The range of the identities, including their count.
    let identities: Range<Int>
    /// The offset just past the packet.
    package let end: Int

    /// The size of the type and zxid fields.
    fileprivate static let headByteCount = 12

    /// - Precondition: `bytes` contains the whole packet.
    @inline(__always)
    fileprivate init(in bytes: RawSpan, start: Int, data: Int, identities: Int, end: Int) {
        let rawType = unsafe bytes.unsafeLoadUnaligned(fromByteOffset: start, as: Int32.self)
        type = Int32(bigEndian: rawType)
        let rawZxid = unsafe bytes.unsafeLoadUnaligned(fromByteOffset: start &+ 4, as: Int64.self)
        zxid = Zxid(Int64(bigEndian: rawZxid))
        let length = unsafe bytes.unsafeLoadUnaligned(fromByteOffset: data, as: Int32.self)
        self.data = length == -1 ? nil : data &+ 4..<identities
        self.identities = identities..<end
        self.end = end
    }

    package var kind: QuorumPacket.Kind? { QuorumPacket.Kind(rawValue: type) }

    func hasNullIdentities(in bytes: RawSpan) -> Bool {
        unsafe bytes.unsafeLoadUnaligned(fromByteOffset: identities.lowerBound, as: Int32.self)
            == -1
    }

    /// The data, as a slice of the buffer; nil for null.
    func data(in buffer: ByteBuffer) -> ByteBuffer? {
        guard let data else { return nil }
        return buffer.getSlice(at: buffer.readerIndex + data.lowerBound, length: data.count)
    }

    func requiredData(in buffer: ByteBuffer) throws(WireError) -> ByteBuffer {
        guard let data = data(in: buffer) else { throw .unexpectedNull }
        return data
    }
}

/// Finds packet boundaries in the bytes read from a quorum link.
package struct QuorumPacketDecoder: Sendable {
    /// The longest data and the longest identity that are accepted, in bytes: `jute.maxbuffer` plus
    /// ZooKeeper's `jute.maxbuffer.extrasize`.
    package let maximumLength: Int

    /// Source: `BinaryInputArchive.maxBuffer` and `extraMaxBuffer`, ZooKeeper 3.9.5.
    package static let defaultMaximumLength = 2_097_150

    /// A limit above any real client's number of identities. Their total size is also limited to
    /// `maximumLength`.
    private static let maximumIdentities = 1024

    package init(maximumLength: Int = defaultMaximumLength) {
        self.maximumLength = maximumLength
    }

    /// The layout of the next packet; nil if the packet is incomplete.
    ///
    /// - Throws: as soon as an invalid length is seen, without waiting for the payload.
    @inline(__always)
    package func nextPacket(
        in bytes: RawSpan, from start: Int
    ) throws(WireError) -> PacketLayout? {
        // A position is at most one 32-bit length past the end of the bytes, and so cannot overflow.
        let data = start &+ PacketLayout.headByteCount
        var position = data
        guard try skipBuffer(in: bytes, &position) else { return nil }

        let identities = position
        guard let count = int(in: bytes, at: position) else { return nil }
        position &+= 4
        if count > 0 {
            guard let end = try endOfIdentities(count, in: bytes, from: position) else {
                return nil
            }
            position = end
        }

        return PacketLayout(
            in: bytes, start: start, data: data, identities: identities, end: position)
    }

    /// Nil if the identities have not fully arrived.
    private func endOfIdentities(
        _ count: Int32, in bytes: RawSpan, from start: Int
    ) throws(WireError) -> Int? {
        guard count <= Self.maximumIdentities else { throw .lengthOutOfBounds(count) }
        var position = start
        // Each has a scheme and an id.
        for _ in 0..<2 &* count {
            guard try skipBuffer(in: bytes, &position) else { return nil }
            if position &- start > maximumLength {
                throw .lengthOutOfBounds(Int32(clamping: position - start))
            }
        }
        return position
    }

    /// Skips a length-prefixed buffer. Returns false if it has not fully arrived.
    @inline(__always)
    private func skipBuffer(in bytes: RawSpan, _ position: inout Int) throws(WireError) -> Bool {
        guard let length = int(in: bytes, at: position) else { return false }
        guard length >= -1, Int(length) <= maximumLength else { throw .lengthOutOfBounds(length) }
        position &+= 4 &+ max(0, Int(length))
        return position <= bytes.byteCount
    }

    @inline(__always)
    private func int(in bytes: RawSpan, at position: Int) -> Int32? {
        guard bytes.byteCount &- position >= 4 else { return nil }
        let raw = unsafe bytes.unsafeLoadUnaligned(fromByteOffset: position, as: Int32.self)
        return Int32(bigEndian: raw)
    }
}
