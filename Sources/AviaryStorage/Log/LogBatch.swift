import AviaryWire
import NIOCore

/// The framed entries that one sync makes durable.
///
/// Small payloads are copied, so that one write takes them all. Large ones are written from where they
/// are: their copies would need megabytes of new memory for each batch, and its page faults would be a
/// quarter of a large write's cost.
struct LogBatch: Sendable {
    /// From this size on, two more system calls cost less than a copy.
    static let sharedByteCount = 32 * 1024
    /// A buffer larger than this is freed after its batch.
    private static let keptByteCount = 1 << 20

    /// Everything but the shared payloads.
    private var copied = ByteBuffer()
    /// Each payload belongs before the byte of `copied` at its offset.
    private var shared: [(offset: Int, payload: ByteBuffer)] = []
    private var sharedBytes = 0

    var byteCount: Int { copied.readableBytes + sharedBytes }

    mutating func append(_ run: ProposalRun) {
        if run.byteCount >= run.count * Self.sharedByteCount {
            for proposal in run { append(sharing: proposal.bytes) }
        } else {
            run.forEachEntry { _, payload in append(copying: payload) }
        }
    }

    @inline(__always)
    mutating func append(copying payload: RawSpan) {
        let checksum = Adler32.checksum(payload)
        copied.writeFields(byteCount: payload.byteCount + LogFormat.frameByteCount) { fields in
            fields.write(checksum)
            fields.write(payload)
            fields.write(LogFormat.terminator)
        }
    }

    private mutating func append(sharing payload: ByteBuffer) {
        copied.writeInteger(Adler32.checksum(payload.readableBytesSpan))
        copied.writeInteger(Int32(payload.readableBytes))
        shared.append((copied.readableBytes, payload))
        sharedBytes += payload.readableBytes
        copied.writeInteger(LogFormat.terminator)
    }

    func write(
        to file: String, at start: Int, in files: inout some FileSystem & ~Copyable
    ) throws(StorageError) {
        let buffer = copied
        let bytes = buffer.readableBytesSpan
        var position = start
        var offset = 0
        for (next, payload) in shared {
            try files.write(bytes.extracting(offset..<next), to: file, at: position)
            position += next - offset
            offset = next
            try files.write(payload.readableBytesSpan, to: file, at: position)
            position += payload.readableBytes
        }
        try files.write(bytes.extracting(droppingFirst: offset), to: file, at: position)
    }

    mutating func clear() {
        // `ByteBuffer.clear` would keep the capacity of the largest batch forever.
        if copied.capacity > Self.keptByteCount { copied = ByteBuffer() } else { copied.clear() }
        if !shared.isEmpty { shared = [] }
        sharedBytes = 0
    }
}
