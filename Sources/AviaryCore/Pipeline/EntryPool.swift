import AviaryWire
import NIOCore

/// Reuses the buffers of a leader's small log entries, which saves two allocations per entry.
///
/// Entries are released in about the order in which they were made, so the oldest buffer is tried
/// first. If another thread still references that buffer, `ByteBuffer` allocates a new one: the
/// order affects only performance.
struct EntryPool: ~Copyable, Sendable {
    static let maximumByteCount = 2 << 20
    private static let maximumBufferByteCount = 4 << 10
    /// The number of buffers to add to the pool when the oldest buffer is still in use.
    private static let growthCount = 127

    private var buffers = Backlog<ByteBuffer>()
    /// The sum of the buffers' capacities.
    private(set) var byteCount = 0
    /// Buffers to allocate before the oldest one is tried again.
    private var missingCount = 0

    mutating func draft(_ header: TxnHeader, bodyByteCount: Int) -> LogEntryWriter {
        var buffer = bodyByteCount < Self.maximumBufferByteCount ? takeOldest() : nil
        // Move the buffer out, or the first write would copy it.
        return LogEntryWriter(
            header, bodyByteCount: bodyByteCount, reusing: buffer.take() ?? ByteBuffer())
    }

    /// Keeps a finished entry's buffer for a later draft, if the limits allow it.
    mutating func keep(_ entry: ByteBuffer) {
        guard entry.capacity <= Self.maximumBufferByteCount,
            byteCount + entry.capacity <= Self.maximumByteCount
        else { return }
        byteCount += entry.capacity
        buffers.append(entry)
    }

    private mutating func takeOldest() -> ByteBuffer? {
        if missingCount > 0 {
            missingCount -= 1
            return nil
        }
        guard var buffer = buffers.popFirst() else { return nil }
        byteCount -= buffer.capacity
        let address = buffer.storageAddress
        buffer.clear()
        if buffer.storageAddress != address { missingCount = Self.growthCount }
        return buffer
    }
}

extension ByteBuffer {
    /// The storage's address, used only for comparison: `ByteBuffer` has no other way to show that
    /// it has replaced shared storage.
    var storageAddress: Int { unsafe withVeryUnsafeBytes { Int(bitPattern: $0.baseAddress) } }
}
