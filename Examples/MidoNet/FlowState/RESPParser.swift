import NIOCore

/// Parses replies in RESP2, the protocol of Redis. A reply is flattened into its strings and numbers.
struct RESPParser {
    private static let maximumTokenBytes = 1 << 16
    private static let invalid = FlowStateError("the reply is not in the Redis protocol")

    private var buffer = ByteBuffer()
    private var values: [String] = []
    /// The number of tokens that the current reply still lacks.
    private var missing = 1

    /// - Returns: the replies that these bytes complete.
    /// - Throws: for an error reply or invalid bytes. The parser is unusable afterwards.
    mutating func parse(_ bytes: ByteBuffer) throws -> [[String]] {
        buffer.writeImmutableBuffer(bytes)
        var replies: [[String]] = []
        while try readToken() {
            missing -= 1
            if missing == 0 {
                replies.append(values)
                (values, missing) = ([], 1)
            }
        }
        buffer.discardReadBytes()
        if buffer.readableBytes > Self.maximumTokenBytes { throw Self.invalid }
        return replies
    }

    /// - Returns: false if the token is incomplete.
    private mutating func readToken() throws -> Bool {
        guard let end = buffer.readableBytesView.firstIndex(of: UInt8(ascii: "\n")) else {
            return false
        }
        var rest = buffer
        guard let type = rest.readInteger(as: UInt8.self), end > rest.readerIndex,
            let line = rest.readString(length: end - rest.readerIndex - 1)
        else { throw Self.invalid }
        rest.moveReaderIndex(forwardBy: 2)
        switch (Unicode.Scalar(type), Int32(line).map(Int.init)) {
        case ("+", _), (":", _): values.append(line)
        case ("-", _): throw FlowStateError(line)
        case ("$", -1), ("*", -1): break
        case ("*", let count?) where count >= 0: missing += count
        case ("$", let length?) where length >= 0:
            guard let text = rest.readString(length: length), rest.readSlice(length: 2) != nil
            else { return false }
            values.append(text)
        default: throw Self.invalid
        }
        buffer = rest
        return true
    }
}
