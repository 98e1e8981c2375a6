import AviaryWire
import NIOCore

/// Bytes received on an election link that have not been parsed yet.
struct ElectionBuffer {
    /// A frame with a valid length, whose content may still be malformed.
    enum Frame {
        case vote(Notification)
        /// This version cannot parse the frame; the next frame may still be valid.
        case unreadable(WireError)
    }

    private var bytes = ByteBuffer()
    private let decoder = FrameDecoder(maximumLength: Notification.maximumLength)

    mutating func append(_ more: ByteBuffer) {
        if bytes.readableBytes == 0 {
            bytes = more
        } else {
            bytes.discardReadBytes()
            bytes.writeImmutableBuffer(more)
        }
    }

    var beginsStatusRequest: Bool { StatusRequest.begins(bytes) }

    /// Consumes a status request. Returns nil if it is incomplete.
    mutating func takeStatusRequest() -> StatusRequest? { StatusRequest.take(from: &bytes) }

    /// Consumes the initial message. Returns nil if it is incomplete.
    mutating func takeInitialMessage() throws(WireError) -> InitialMessage? {
        guard let (message, end) = try InitialMessage.first(in: bytes.readableBytesSpan) else {
            return nil
        }
        bytes.moveReaderIndex(forwardBy: end)
        return message
    }

    /// Consumes the next frame. Returns nil if it is incomplete.
    mutating func takeFrame() throws(WireError) -> Frame? {
        guard let range = try decoder.nextFrame(in: bytes.readableBytesSpan, from: 0) else {
            return nil
        }
        if range.isEmpty { throw .lengthOutOfBounds(0) }
        let frame = content(range)
        bytes.moveReaderIndex(forwardBy: range.upperBound)
        return frame
    }

    private func content(_ range: Range<Int>) -> Frame {
        var reader = JuteReader(bytes.readableBytesSpan.extracting(range))
        do throws(WireError) {
            return .vote(try Notification(from: &reader))
        } catch {
            return .unreadable(error)
        }
    }

    /// Frees the buffer if it is empty.
    mutating func tidy() {
        if bytes.readableBytes == 0 { bytes = ByteBuffer() }
    }
}
