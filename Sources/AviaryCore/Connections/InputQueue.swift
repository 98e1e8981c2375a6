import DequeModule
import NIOCore

/// The bytes that a client has sent, and that have not been processed yet.
///
/// They are kept in chunks, and a large frame is made contiguous only once it is complete. So the
/// memory grows with the bytes that have arrived, and not with the length that a frame announces.
struct InputQueue: Sendable {
    /// Also the input that any connection may buffer, regardless of the memory budget.
    static let chunkBytes = 64 << 10
    private static let lengthBytes = 4

    private var head = ByteBuffer()
    private var chunks: Deque<ByteBuffer> = []
    private(set) var byteCount = 0

    var isEmpty: Bool { byteCount == 0 }
    /// Whether `front` has covered all bytes.
    var isContiguous: Bool { chunks.isEmpty }

    /// The bytes of the first frame that have yet to arrive.
    var missingBytes: Int { max(0, firstFrameBytes - byteCount) }

    /// As much of the first frame as is contiguous, without its length.
    var startOfFirstFrame: ByteBuffer? {
        let length = min(head.readableBytes, firstFrameBytes) - Self.lengthBytes
        return head.getSlice(at: head.readerIndex + Self.lengthBytes, length: length)
    }

    private var firstFrameBytes: Int {
        Self.lengthBytes + Int(head.getInteger(at: head.readerIndex, as: Int32.self) ?? 0)
    }

    /// Copies all readable bytes, since the driver reuses their buffer.
    mutating func append(_ bytes: inout ByteBuffer) {
        if bytes.readableBytes == 0 { return }
        byteCount += bytes.readableBytes
        if chunks.isEmpty { Self.fill(&head, upTo: Self.chunkBytes, from: &bytes) }
        while bytes.readableBytes > 0 {
            if chunks.last?.readableBytes ?? .max >= Self.chunkBytes { chunks.append(ByteBuffer()) }
            Self.fill(&chunks[chunks.count - 1], upTo: Self.chunkBytes, from: &bytes)
        }
    }

    /// The first bytes. They include the whole first frame, if it is complete.
    mutating func front() -> ByteBuffer {
        if head.readableBytes == 0, let next = chunks.popFirst() { head = next }
        if !chunks.isEmpty, head.readableBytes < max(Self.lengthBytes, firstFrameBytes) {
            gather(Self.chunkBytes)
            if missingBytes == 0 { gather(firstFrameBytes) }
        }
        return head
    }

    mutating func removeFirst(_ count: Int) {
        byteCount -= count
        head.moveReaderIndex(forwardBy: count)
        if head.readableBytes == 0 { head = ByteBuffer() }
        if isEmpty { chunks = [] }
    }

    private mutating func gather(_ count: Int) {
        if head.readableBytes >= count { return }
        head.reserveCapacity(count)
        while head.readableBytes < count, !chunks.isEmpty {
            Self.fill(&head, upTo: count, from: &chunks[0])
            if chunks[0].readableBytes == 0 { chunks.removeFirst() }
        }
    }

    private static func fill(
        _ buffer: inout ByteBuffer, upTo size: Int, from source: inout ByteBuffer
    ) {
        let count = min(source.readableBytes, size - buffer.readableBytes)
        guard count > 0, let part = source.readSlice(length: count) else { return }
        if buffer.writableBytes < count { buffer.discardReadBytes() }
        buffer.writeImmutableBuffer(part)
    }
}
