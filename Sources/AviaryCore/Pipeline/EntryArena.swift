import AviaryWire
import NIOCore

/// The memory of a leader's log entries. Small ones share blocks, which saves each two allocations. A block is freed with
/// its last entry, and entries are released in about the order in which they were made.
struct EntryArena: ~Copyable, Sendable {
    private static let blockByteCount = 32 << 10
    private static let maximumSharedByteCount = blockByteCount / 8

    /// Readable from end to end, so that any part can be sliced.
    private var block = ByteBuffer()
    private var usedByteCount = 0
    /// The buffer that the last entry was drafted in.
    private var spare: ByteBuffer?

    mutating func draft(_ header: TxnHeader, bodyByteCount: Int) -> LogEntryWriter {
        LogEntryWriter(header, bodyByteCount: bodyByteCount, reusing: spare.take() ?? ByteBuffer())
    }

    mutating func store(_ finished: consuming ByteBuffer) -> ByteBuffer {
        var draft = consume finished
        if draft.capacity > Self.maximumSharedByteCount { return draft }
        let (start, count) = (reserve(draft.readableBytes), draft.readableBytes)
        // `ByteBuffer` would copy the block, because earlier entries refer to it. None refers to this part.
        unsafe block.withVeryUnsafeBytes { block in
            let place = unsafe UnsafeMutableRawBufferPointer(
                rebasing: UnsafeMutableRawBufferPointer(mutating: block)[start..<start + count])
            unsafe draft.withUnsafeReadableBytes { unsafe place.copyMemory(from: $0) }
        }
        draft.moveWriterIndex(to: 0)
        spare = consume draft
        guard let entry = block.getSlice(at: start, length: count) else {
            preconditionFailure("a reserved part is in the block")
        }
        return entry
    }

    /// - Returns: the offset in `block`.
    private mutating func reserve(_ count: Int) -> Int {
        if usedByteCount + count > block.writerIndex {
            block = ByteBufferAllocator().buffer(capacity: Self.blockByteCount)
            block.moveWriterIndex(to: Self.blockByteCount)
            usedByteCount = 0
        }
        defer { usedByteCount += count }
        return usedByteCount
    }
}
