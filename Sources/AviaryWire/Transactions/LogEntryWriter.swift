package import NIOCore

/// Builds a log entry: the header, one record or the parts of a multi, and the digest.
package struct LogEntryWriter: ~Copyable {
    private let header: TxnHeader
    private var bytes: ByteBuffer
    private var partCount: Int32 = 0
    private var lastStart = 0

    /// - Parameters:
    ///   - bodyByteCount: the size of the request body, an estimate of the record's size.
    ///   - buffer: an empty buffer to reuse.
    package init(_ header: TxnHeader, bodyByteCount: Int, reusing buffer: consuming ByteBuffer) {
        self.header = header
        bytes = consume buffer
        let neededBytes = LogEntry.frameByteCount + bodyByteCount + Self.spareByteCount
        if bytes.capacity < neededBytes {
            bytes = ByteBufferAllocator().buffer(capacity: neededBytes)
        }
        if header.type == .multi {
            bytes.writeFields(byteCount: TxnHeader.byteCount + Self.countByteCount) { fields in
                header.write(to: &fields)
                fields.write(Int32(0))
            }
        }
    }

    private static let countByteCount = 4
    /// The most by which a record can exceed its request in size: a sequence number and a flag.
    private static let spareByteCount = 16

    /// The current size of a multi's entry, including the digest.
    package var byteCount: Int { bytes.writerIndex + TxnDigest.byteCount }

    /// Writes the record, or the next part of a multi.
    @inline(__always)
    package mutating func write(
        _ type: OpCode, byteCount: Int, _ write: (inout JuteFields) -> Void
    ) {
        if header.type != .multi {
            let header = header
            bytes.writeFields(byteCount: TxnHeader.byteCount + byteCount) { fields in
                header.write(to: &fields)
                write(&fields)
            }
            return
        }
        lastStart = bytes.writerIndex
        partCount += 1
        bytes.writeFields(byteCount: Txn.Part.frameByteCount + byteCount) { fields in
            Txn.Part.writeFrame(type, byteCount: byteCount, to: &fields)
            write(&fields)
        }
    }

    /// Writes an error record.
    package mutating func writeError(_ code: Int32) {
        write(.error, byteCount: 4) { $0.write(code) }
    }

    /// The size of an error part in a multi.
    package static let errorByteCount = Txn.Part.frameByteCount + 4

    /// Discards all parts.
    package mutating func dropAll() {
        bytes.moveWriterIndex(to: TxnHeader.byteCount + Self.countByteCount)
        partCount = 0
    }

    /// Discards the last part.
    package mutating func dropLast() {
        bytes.moveWriterIndex(to: lastStart)
        partCount -= 1
    }

    @inline(__always)
    package consuming func finish(_ digest: TxnDigest) -> ByteBuffer {
        digest.write(to: &bytes)
        if header.type == .multi { bytes.setInteger(partCount, at: TxnHeader.byteCount) }
        return bytes
    }
}
