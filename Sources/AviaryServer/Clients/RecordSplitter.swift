import NIOCore

/// Splits TLS input into parts that each decrypt to at most the size of one full record.
struct RecordSplitter {
    static let maximumPlaintextBytes = 16 << 10
    /// The content type, the version, and two bytes of length.
    private static let headerBytes = 5

    /// The bytes of the current record that earlier parts had, including its header.
    private var offset = 0
    /// The current record's length, once its header is complete.
    private var length: UInt16 = 0

    /// Takes the next part without copying; nil if no bytes are left.
    mutating func next(from bytes: inout ByteBuffer) -> ByteBuffer? {
        var (index, completedBytes) = (bytes.readerIndex, 0)
        while let byte = bytes.getInteger(at: index, as: UInt8.self) {
            if offset < Self.headerBytes {
                length = length << 8 | UInt16(byte)
                (index, offset) = (index + 1, offset + 1)
                continue
            }
            if completedBytes > 0, completedBytes + Int(length) > Self.maximumPlaintextBytes {
                break
            }
            let missing = Self.headerBytes + Int(length) - offset
            let count = min(missing, bytes.writerIndex - index)
            index += count
            offset = count == missing ? 0 : offset + count
            completedBytes += Int(length)
        }
        return index == bytes.readerIndex ? nil : bytes.readSlice(length: index - bytes.readerIndex)
    }
}
