package import AviaryCore
import DequeModule
package import NIOCore

/// The ordered send queue of one quorum link. A snapshot is serialized only as fast as the peer
/// reads it, and later messages wait behind it.
package struct SendQueue {
    /// Identifies a write. Pass it to `accepted` once the socket has taken the bytes.
    package struct Receipt: Sendable {
        fileprivate let byteCount: Int
        fileprivate let messageCount: Int

        package var isOfSnapshot: Bool { messageCount == 0 }
    }

    package enum Output {
        case write(ByteBuffer, Receipt)
        /// Report when the socket has accepted all earlier writes.
        case mark
    }

    private enum Item {
        case packets(ByteBuffer, messages: Int)
        case tree(TreeSnapshot)
        case mark
    }

    private static let maximumItemBytes = 1 << 20

    private let pieceBytes: Int
    /// The latest messages, which follow `waiting`.
    private var collected = ByteBuffer()
    private var collectedCount = 0
    private var waiting: Deque<Item> = []
    private var stream: SnapshotStreamWriter?
    /// The number of messages appended so far, and how many of them the socket has not accepted.
    package private(set) var messages = (all: 0, queued: 0)
    /// Bytes that the socket has not accepted yet, excluding the unserialized rest of a snapshot.
    package private(set) var byteCount = 0

    /// - Parameter pieceBytes: how much of a snapshot is serialized at once.
    package init(pieceBytes: Int = 256 << 10) { self.pieceBytes = pieceBytes }

    package var isStreaming: Bool { stream != nil }
    package var isEmpty: Bool { byteCount == 0 && waiting.isEmpty && !isStreaming }

    package mutating func append(of messageCount: Int = 1, _ write: (inout ByteBuffer) -> Void) {
        let before = collected.writerIndex
        write(&collected)
        count(messageCount, bytes: collected.writerIndex - before)
    }

    /// Appends encoded messages. If no others are collected, their bytes are shared with other
    /// links instead of copied.
    package mutating func append(_ bytes: ByteBuffer, of messageCount: Int) {
        if collected.readableBytes == 0 {
            collected = bytes
        } else {
            collected.writeImmutableBuffer(bytes)
        }
        count(messageCount, bytes: bytes.readableBytes)
    }

    package mutating func append(_ snapshot: TreeSnapshot) {
        settle()
        waiting.append(.tree(snapshot))
    }

    package mutating func appendMark() {
        settle()
        waiting.append(.mark)
    }

    /// - Parameter isWritable: whether the socket is ready for another piece of a snapshot.
    package mutating func next(isWritable: @autoclosure () -> Bool) -> Output? {
        if !isStreaming {
            settle()
            switch waiting.popFirst() {
            case nil: return nil
            case .mark: return .mark
            case .packets(let bytes, let count):
                return .write(bytes, Receipt(byteCount: bytes.readableBytes, messageCount: count))
            case .tree(let snapshot): stream = SnapshotStreamWriter(snapshot)
            }
        }
        if collected.readableBytes >= Self.maximumItemBytes { settle() }
        guard isWritable() else { return nil }
        var piece = ByteBuffer()
        piece.reserveCapacity(pieceBytes + pieceBytes / 64)
        if stream?.writeNext(to: &piece, atLeast: pieceBytes) != true { stream = nil }
        byteCount += piece.readableBytes
        return .write(piece, Receipt(byteCount: piece.readableBytes, messageCount: 0))
    }

    package mutating func accepted(_ receipt: Receipt) {
        byteCount -= receipt.byteCount
        messages.queued -= receipt.messageCount
    }

    /// Frees the unsent output of a closed link.
    package mutating func discard() { (collected, waiting, stream) = (ByteBuffer(), [], nil) }

    private mutating func count(_ messageCount: Int, bytes: Int) {
        collectedCount += messageCount
        messages = (messages.all + messageCount, messages.queued + messageCount)
        byteCount += bytes
    }

    private mutating func settle() {
        guard collected.readableBytes > 0 else { return }
        waiting.append(.packets(collected, messages: collectedCount))
        (collected, collectedCount) = (ByteBuffer(), 0)
    }
}
