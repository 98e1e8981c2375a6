import NIOCore
import Synchronization

/// The pool of read buffers for one event loop. A connection holds a buffer only while its bytes
/// are being processed, so an idle connection holds none.
final class ReadBuffers: Sendable {
    /// The size of a buffer, in bytes.
    private static let capacity = 64 << 10
    /// The pool size. One is enough unless a read occurs while another is being processed.
    private static let kept = 2

    private let free = Mutex<[ByteBuffer]>([])

    fileprivate func take(_ allocator: ByteBufferAllocator) -> ByteBuffer {
        free.withLock { $0.popLast() } ?? allocator.buffer(capacity: Self.capacity)
    }

    /// Returns a buffer to the pool, if it has the pool's size.
    func recycle(_ buffer: inout ByteBuffer) {
        guard buffer.storageCapacity == Self.capacity else { return }
        // Avoid `clear`, which would allocate while NIO still references this storage.
        buffer.moveReaderIndex(to: 0)
        buffer.moveWriterIndex(to: 0)
        free.withLock { [buffer] in if $0.count < Self.kept { $0.append(buffer) } }
    }
}

/// Supplies NIO with buffers from the pool.
struct ReadBufferAllocator: RecvByteBufferAllocator {
    /// NIO retains the first buffer of each connection, but does not reuse it, because `record`
    /// reports that a larger buffer may be needed. The first buffer is therefore only large enough
    /// for the first message, a ConnectRequest.
    private static let firstCapacity = 64

    let buffers: ReadBuffers
    private var isFirst = true

    init(_ buffers: ReadBuffers) {
        self.buffers = buffers
    }

    func buffer(allocator: ByteBufferAllocator) -> ByteBuffer {
        isFirst ? allocator.buffer(capacity: Self.firstCapacity) : buffers.take(allocator)
    }

    /// - Returns: always true, meaning that the next buffer may be larger. Otherwise NIO would not
    ///   request a new buffer.
    mutating func record(actualReadBytes: Int) -> Bool {
        isFirst = false
        return true
    }
}
