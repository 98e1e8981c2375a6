import AviaryStorage
import FoundationEssentials
import NIOCore

/// Splits a stream's bytes into its messages.
struct FeedDecoder {
    enum Message {
        /// The line of a node, or of a transaction and its cursor.
        case change(line: ByteBuffer, FeedCursor?)
        case reset(line: ByteBuffer)
        case progress(line: ByteBuffer, Progress)
        case snapshot(ByteBuffer)
        case entries(ByteBuffer, FeedCursor)
        case error(FeedError)
    }

    struct Progress {
        /// Nil before the tree has been sent.
        let cursor: FeedCursor?
        let timeMilliseconds: Int64?
        let isCurrent: Bool
        /// When the leader had nothing after the cursor; nil if it has not said so.
        let confirmedMilliseconds: Int64?
    }

    /// The bytes are not a stream's.
    struct Unreadable: Error {}

    private struct Line: Decodable {
        let type: String
        let cursor: String?
        let bytes: Int?
        let timeMilliseconds: Int64?
        let current: Bool?
        let confirmedMilliseconds: Int64?
        let error: String?
        let message: String?
    }

    private static let transactionPrefix = Array("{\"cursor\":\"".utf8)
    private static let nodePrefix = Array("{\"type\":\"node\"".utf8)
    /// Far above a line for the largest transaction that a server can be configured to accept.
    private static let maximumMessageBytes = 1 << 30

    private var input = ByteBuffer()
    /// This many bytes of the input are known to contain no newline.
    private var searchedBytes = 0
    /// The line whose binary data has not fully arrived.
    private var announcement: Line?

    mutating func append(_ bytes: ByteBuffer) {
        input.discardReadBytes()
        input.writeImmutableBuffer(bytes)
    }

    /// - Returns: nil if more bytes are needed.
    mutating func next() throws(Unreadable) -> Message? {
        while announcement == nil {
            guard let text = try nextLine() else { return nil }
            let view = text.readableBytesView
            if view.starts(with: Self.nodePrefix) { return .change(line: text, nil) }
            if view.starts(with: Self.transactionPrefix) {
                let digits = view.dropFirst(Self.transactionPrefix.count)
                    .prefix { $0 != UInt8(ascii: "\"") }
                guard let cursor = FeedCursor(utf8: Array(digits)) else { throw Unreadable() }
                return .change(line: text, cursor)
            }
            guard let line = try? JSONDecoder().decode(Line.self, from: Data(view)) else {
                throw Unreadable()
            }
            if let message = try message(of: line, text) { return message }
        }
        guard let line = announcement, let count = line.bytes,
            (0...Self.maximumMessageBytes).contains(count)
        else { throw Unreadable() }
        guard let piece = input.readSlice(length: count) else { return nil }
        announcement = nil
        return line.type == "snapshot" ? .snapshot(piece) : .entries(piece, try cursor(line.cursor))
    }

    /// - Returns: nil for a line that announces binary data, or has a later release's type.
    private mutating func message(of line: Line, _ text: ByteBuffer) throws(Unreadable) -> Message?
    {
        switch line.type {
        case "reset": return .reset(line: text)
        case "progress":
            let progress = Progress(
                cursor: line.cursor == nil ? nil : try cursor(line.cursor),
                timeMilliseconds: line.timeMilliseconds, isCurrent: line.current == true,
                confirmedMilliseconds: line.confirmedMilliseconds.flatMap { $0 > 0 ? $0 : nil })
            return .progress(line: text, progress)
        case "error":
            let kind = line.error.flatMap(FeedError.Kind.init) ?? .behind
            return .error(FeedError(kind, line.message ?? ""))
        case "snapshot", "entries":
            announcement = line
            return nil
        default: return nil
        }
    }

    private mutating func nextLine() throws(Unreadable) -> ByteBuffer? {
        let view = input.readableBytesView
        if let first = view.first, first != UInt8(ascii: "{") { throw Unreadable() }
        guard let end = view.dropFirst(searchedBytes).firstIndex(of: UInt8(ascii: "\n")) else {
            searchedBytes = view.count
            if searchedBytes > Self.maximumMessageBytes { throw Unreadable() }
            return nil
        }
        searchedBytes = 0
        return input.readSlice(length: end + 1 - view.startIndex)
    }

    private func cursor(_ text: String?) throws(Unreadable) -> FeedCursor {
        guard let cursor = text.flatMap({ FeedCursor($0) }) else { throw Unreadable() }
        return cursor
    }
}
