import NIOCore

/// The bytes that a client has sent, and that have not been processed yet.
struct InputQueue: Sendable {
    private static let lengthBytes = 4
    /// Up to this many bytes are simply moved or reserved. Longer input grows by doubling instead.
    private static let shortBytes = 1 << 20

    private(set) var bytes = ByteBuffer()

    var byteCount: Int { bytes.readableBytes }
    var isEmpty: Bool { byteCount == 0 }

    /// The length that the first frame announces, with the length itself.
    var firstFrameBytes: Int {
        Self.lengthBytes + Int(bytes.getInteger(at: bytes.readerIndex, as: Int32.self) ?? 0)
    }

    /// The bytes of the first frame that have yet to arrive.
    var missingBytes: Int { max(0, firstFrameBytes - byteCount) }

    /// As much of the first frame as has arrived, without its length.
    var startOfFirstFrame: ByteBuffer? {
        let length = min(byteCount, firstFrameBytes) - Self.lengthBytes
        return bytes.getSlice(at: bytes.readerIndex + Self.lengthBytes, length: length)
    }

    /// Copies all readable bytes, since the driver reuses their buffer.
    mutating func append(_ more: inout ByteBuffer) {
        if more.readableBytes == 0 { return }
        let isCheapToMove = byteCount <= max(Self.shortBytes, bytes.readerIndex)
        if bytes.writableBytes < more.readableBytes, isCheapToMove { bytes.discardReadBytes() }
        bytes.writeBuffer(&more)
    }

    mutating func removeFirst(_ count: Int) {
        bytes.moveReaderIndex(forwardBy: count)
        if isEmpty { bytes = ByteBuffer() }
    }

    /// Makes room for the first frame, so that it is not copied again as it arrives.
    mutating func reserveFirstFrame() {
        var larger = ByteBuffer()
        larger.reserveCapacity(max(byteCount, min(firstFrameBytes, Self.shortBytes)))
        larger.writeBuffer(&bytes)
        bytes = larger
    }

    /// Frees the room that earlier input has left. Call when a lease ends.
    mutating func shrink() {
        guard bytes.capacity > 4 * byteCount else { return }
        bytes = isEmpty ? ByteBuffer() : ByteBuffer(bytes: bytes.readableBytesView)
    }
}
