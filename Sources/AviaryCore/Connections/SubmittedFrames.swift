import AviaryWire
import NIOCore

/// Copies of a connection's writes and syncs in flight, for submitting them to another leader.
struct SubmittedFrames: Sendable {
    /// A buffer of up to this size is reused, so that a write allocates nothing.
    private static let maximumIdleBytes = 8 << 10

    private var bytes = ByteBuffer()
    /// The connection has gained an identity that these requests must not be run with.
    var predatesLogin = false

    var first: ByteBuffer? { bytes.getLengthPrefixedSlice(at: bytes.readerIndex, as: Int32.self) }

    mutating func append(_ frame: RawSpan) {
        if bytes.readerIndex > bytes.readableBytes { bytes.discardReadBytes() }
        bytes.writeFields(byteCount: JuteFields.byteCount(of: frame)) { $0.write(frame) }
    }

    @inline(__always)
    mutating func removeFirst() {
        guard bytes.readableBytes > 0, let length = bytes.readInteger(as: Int32.self) else {
            return
        }
        bytes.moveReaderIndex(forwardBy: Int(length))
        guard bytes.readableBytes == 0 else { return }
        predatesLogin = false
        if bytes.capacity > Self.maximumIdleBytes { bytes = ByteBuffer() }
    }
}
