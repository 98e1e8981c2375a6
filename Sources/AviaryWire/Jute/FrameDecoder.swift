/// Splits received bytes into frames, each a 4-byte length followed by the payload.
package struct FrameDecoder: Sendable {
    /// The maximum frame size in bytes, excluding the length prefix (`jute.maxbuffer`).
    package let maximumLength: Int

    package init(maximumLength: Int) {
        self.maximumLength = maximumLength
    }

    /// The range of the next frame's payload, or nil if it has not all arrived.
    ///
    /// - Throws: `lengthOutOfBounds` as soon as an invalid length is seen, without waiting for the
    ///   payload.
    @inline(__always)
    package func nextFrame(in bytes: RawSpan, from offset: Int) throws(WireError) -> Range<Int>? {
        let available = bytes.byteCount - offset
        guard available >= 4 else { return nil }
        let raw = unsafe bytes.unsafeLoadUnaligned(fromByteOffset: offset, as: Int32.self)
        let length = Int32(bigEndian: raw)
        guard length >= 0, Int(length) <= maximumLength else { throw .lengthOutOfBounds(length) }
        guard available - 4 >= Int(length) else { return nil }
        return offset + 4..<offset + 4 + Int(length)
    }
}
