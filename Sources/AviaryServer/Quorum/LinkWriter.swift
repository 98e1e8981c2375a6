import AviaryCore
import AviarySockets
import AviaryStorage
import AviaryWire
import NIOCore

/// The ordered send queue of one quorum link. A snapshot is serialized only as fast as the peer
/// reads it, and later messages wait behind it.
final class LinkWriter {
    private enum Item {
        case packets(ByteBuffer, messages: Int)
        case tree(TreeSnapshot)
        case mark
    }

    /// Called when the socket has accepted a chunk of a snapshot.
    var progressed: (() -> Void)?
    /// Called when the socket has accepted all bytes queued before a mark; see `appendMark`.
    var drained: (() -> Void)?
    /// Called for a sample of flushes, once the queue is empty, with the number of messages in the
    /// flush and the time that they took.
    var measured: ((_ messages: Int, TimeAmount) -> Void)?
    /// The flush being measured, until the queue is empty.
    private var sample: (messages: Int, since: NIODeadline)?
    private var lastSample = NIODeadline.uptimeNanoseconds(0)
    private static let betweenSamples = TimeAmount.milliseconds(10)
    /// Messages since the last flush.
    private var messageCount = 0
    /// Messages in `collected`.
    private var collectedCount = 0
    /// The number of messages appended so far, and how many of them the socket has not accepted
    /// yet.
    private(set) var messages = (all: 0, queued: 0)
    private let channel: any Channel
    /// Bytes appended since the last flush.
    private var collected = ByteBuffer()
    /// Items queued behind a snapshot.
    private var waiting: [Item] = []
    private var stream: SnapshotStreamWriter?
    private var lastWrite: EventLoopFuture<Void>?
    private var isGoingOn = false
    private var isClosed = false
    /// Bytes that the socket has not accepted yet, excluding the unserialized rest of a snapshot.
    private(set) var queuedByteCount = 0

    private static let pieceByteCount = 256 << 10
    private static let maximumItemBytes = 1 << 20

    init(_ channel: any Channel) {
        self.channel = channel
    }

    func append(_ write: (inout ByteBuffer) -> Void) {
        let before = collected.writerIndex
        count(1)
        write(&collected)
        queuedByteCount += collected.writerIndex - before
    }

    /// Appends encoded messages. If the buffer is empty, their bytes are shared with other links
    /// instead of copied.
    ///
    /// - Parameter count: the number of messages in `bytes`.
    func append(_ bytes: ByteBuffer, of count: Int) {
        queuedByteCount += bytes.readableBytes
        self.count(count)
        if collected.readableBytes == 0 {
            collected = bytes
        } else {
            collected.writeImmutableBuffer(bytes)
        }
    }

    private func count(_ count: Int) {
        messageCount += count
        collectedCount += count
        messages.all += count
        messages.queued += count
    }

    func append(_ snapshot: TreeSnapshot) {
        settle()
        waiting.append(.tree(snapshot))
    }

    func appendMark() {
        settle()
        waiting.append(.mark)
    }

    func flush() {
        settle()
        takeSample()
        writeQueued()
    }

    private func takeSample() {
        let messages = messageCount
        messageCount = 0
        guard measured != nil, sample == nil, messages > 0 else { return }
        let now = NIODeadline.now()
        if now - lastSample < Self.betweenSamples { return }
        lastSample = now
        sample = (messages, now)
    }

    private func endSample() {
        guard let sample, queuedByteCount == 0, waiting.isEmpty, stream == nil else { return }
        self.sample = nil
        measured?(sample.messages, .now() - sample.since)
    }

    func writabilityChanged() {
        writeQueued()
    }

    /// - Parameter resets: whether to reset the connection, discarding any bytes that the peer has
    ///   not received yet.
    func close(resets: Bool = false) {
        isClosed = true
        waiting = []
        stream = nil
        if resets { channel.closeWithReset() } else { channel.close(promise: nil) }
    }

    /// Moves the collected bytes to the queue.
    private func settle() {
        guard collected.readableBytes > 0 else { return }
        var next = ByteBuffer()
        swap(&next, &collected)
        let count = collectedCount
        collectedCount = 0
        if case .packets(var last, let messages) = waiting.last,
            last.readableBytes < Self.maximumItemBytes
        {
            // Removed first, so that the buffer is uniquely referenced and only the new bytes are
            // copied.
            waiting.removeLast()
            last.writeImmutableBuffer(next)
            waiting.append(.packets(last, messages: messages + count))
        } else {
            waiting.append(.packets(next, messages: count))
        }
    }

    private func writeQueued() {
        while !isClosed {
            if stream != nil {
                guard channel.isWritable, !isGoingOn else { return }
                if writePiece() { return writeQueuedLater() }
            } else {
                if waiting.isEmpty { return }
                switch waiting.removeFirst() {
                case .packets(let bytes, let messages): write(bytes, of: messages)
                case .tree(let snapshot): stream = SnapshotStreamWriter(snapshot)
                case .mark: afterLastWrite { if !self.isClosed { self.drained?() } }
                }
            }
        }
    }

    /// - Returns: whether more chunks of the snapshot remain.
    private func writePiece() -> Bool {
        var piece = ByteBuffer()
        piece.reserveCapacity(Self.pieceByteCount + 4096)
        let isMore = stream?.writeNext(to: &piece, atLeast: Self.pieceByteCount) ?? false
        if !isMore { stream = nil }
        queuedByteCount += piece.readableBytes
        write(piece, of: 0, isTree: true)
        return isMore
    }

    /// Yields to the event loop's other connections between two chunks.
    private func writeQueuedLater() {
        isGoingOn = true
        channel.eventLoop.yield { [weak self] in
            self?.isGoingOn = false
            self?.writeQueued()
        }
    }

    private func afterLastWrite(_ body: @escaping () -> Void) {
        guard let lastWrite else { return body() }
        lastWrite.assumeIsolated().whenSuccess(body)
    }

    private func write(_ bytes: ByteBuffer, of messages: Int, isTree: Bool = false) {
        let count = bytes.readableBytes
        let written = channel.writeAndFlush(bytes)
        lastWrite = written
        written.assumeIsolated().whenComplete { _ in
            self.queuedByteCount -= count
            self.messages.queued -= messages
            self.endSample()
            if isTree && !self.isClosed { self.progressed?() }
        }
    }
}
