import AviaryCore
import NIOCore
import Synchronization

/// The pool of read buffers for one event loop. A connection holds a buffer only while its bytes
/// are being processed, so an idle connection holds none.
final class ReadBuffers: Sendable {
    private static let capacity = LongRead.byteCount
    /// The pool size. One is enough unless a read occurs while another is being processed.
    private static let kept = 2

    private let free = Mutex<[ByteBuffer]>([])

    /// From the latest outbox on this loop, so each loop takes at most one long read too many.
    let allowsLongReads = Atomic(false)

    /// A buffer with room for no more than the limit allows now.
    fileprivate func take(within limits: ReadLimit, _ allocator: ByteBufferAllocator) -> ByteBuffer
    {
        let limit = limits.byteCount(isLong: allowsLongReads.load(ordering: .relaxed))
        var buffer = free.withLock { $0.popLast() } ?? allocator.buffer(capacity: Self.capacity)
        if limit < Self.capacity {
            buffer.moveWriterIndex(to: Self.capacity - limit)
            buffer.moveReaderIndex(to: Self.capacity - limit)
        }
        return buffer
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

/// How much the core lets one socket's next read take.
final class ReadLimit: Sendable {
    /// NIO may read once more after the core has wanted a pause, and must not take that for the end.
    private static let minimumBytes = 1 << 10

    private let long = Atomic(BufferFloor.inputBytes)
    private let leased = Atomic(BufferFloor.inputBytes)

    fileprivate func byteCount(isLong: Bool) -> Int {
        max(
            Self.minimumBytes,
            isLong ? long.load(ordering: .relaxed) : leased.load(ordering: .relaxed))
    }

    func follow(_ outbox: Outbox) {
        // A closing connection is only read to discard what its client still sends.
        long.store(outbox.next == .close ? .max : outbox.readLimit, ordering: .relaxed)
        leased.store(outbox.next == .close ? .max : outbox.leasedReadLimit, ordering: .relaxed)
    }
}

/// Supplies NIO with buffers from the pool.
struct ReadBufferAllocator: RecvByteBufferAllocator {
    /// NIO retains the first buffer of each connection, but does not reuse it, because `record`
    /// reports that a larger buffer may be needed. The first buffer is therefore only large enough
    /// for the first message, a ConnectRequest.
    private static let firstCapacity = 64

    private let buffers: ReadBuffers
    private let limit: ReadLimit
    private var isFirst = true

    init(_ buffers: ReadBuffers, limit: ReadLimit) {
        self.buffers = buffers
        self.limit = limit
    }

    func buffer(allocator: ByteBufferAllocator) -> ByteBuffer {
        isFirst
            ? allocator.buffer(capacity: Self.firstCapacity)
            : buffers.take(within: limit, allocator)
    }

    /// - Returns: always true, meaning that the next buffer may be larger. Otherwise NIO would not
    ///   request a new buffer.
    mutating func record(actualReadBytes: Int) -> Bool {
        isFirst = false
        return true
    }
}
