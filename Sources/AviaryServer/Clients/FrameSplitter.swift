import NIOCore

/// Splits a connection's output at frame boundaries, so that each frame ends a TLS record.
///
/// kazoo and ZooKeeper's C client poll their socket, and then read one frame. OpenSSL decrypts a
/// whole record, so further frames in that record would wait in its buffer while the socket looks
/// empty. Apache writes each frame separately, and never exposes this.
struct FrameSplitter {
    /// The bytes of the current frame that are still to come. A frame can span several outboxes,
    /// but its length prefix cannot.
    private var remainingBytes = 0

    /// The number of parts that `next` would split these bytes into.
    func partCount(in bytes: ByteBuffer) -> Int {
        var (count, index) = (
            min(1, remainingBytes, bytes.readableBytes), bytes.readerIndex + remainingBytes
        )
        while let length = bytes.getInteger(at: index, as: UInt32.self) {
            count += 1
            index += MemoryLayout<UInt32>.size + Int(length)
        }
        return count
    }

    /// Takes the bytes up to the end of the current frame, without copying; nil if none are left.
    mutating func next(from bytes: inout ByteBuffer) -> ByteBuffer? {
        guard bytes.readableBytes > 0 else { return nil }
        if remainingBytes == 0 {
            guard let length = bytes.getInteger(at: bytes.readerIndex, as: UInt32.self) else {
                preconditionFailure("an outbox never ends within a length prefix")
            }
            remainingBytes = MemoryLayout<UInt32>.size + Int(length)
        }
        let count = min(remainingBytes, bytes.readableBytes)
        remainingBytes -= count
        return bytes.readSlice(length: count)
    }
}
