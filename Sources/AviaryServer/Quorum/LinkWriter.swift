import AviaryCore
import AviarySockets
import AviaryStorage
import AviaryWire
import NIOCore

/// What is on its way out on one link of the quorum port, in order. A tree is made into bytes only
/// as fast as the other side takes them; what is sent after it waits until it is through.
final class LinkWriter {
    private enum Item {
        case packets(ByteBuffer, messages: Int)
        case tree(TreeSnapshot)
        case mark
    }

    /// Called when the other side has taken a piece of a tree.
    var progressed: (() -> Void)?
    /// Called when the socket has taken everything before a mark.
    var drained: (() -> Void)?
    /// Called now and then when the other side has taken everything: with how many messages went out in
    /// one flush, and how long they took.
    var measured: ((_ messages: Int, TimeAmount) -> Void)?
    /// A flush that is measured, until everything is taken.
    private var sample: (messages: Int, since: NIODeadline)?
    private var lastSample = NIODeadline.uptimeNanoseconds(0)
    private static let betweenSamples = TimeAmount.milliseconds(10)
    /// Since the last flush.
    private var messageCount = 0
    /// In `collected`.
    private var collectedCount = 0
    /// All that there ever were, and those that the socket has not taken yet.
    private(set) var messages = (all: 0, queued: 0)
    private let channel: any Channel
    /// Since the last flush.
    private var collected = ByteBuffer()
    /// Behind a tree.
    private var waiting: [Item] = []
    private var stream: SnapshotStreamWriter?
    private var lastWrite: EventLoopFuture<Void>?
    private var isGoingOn = false
    private var isClosed = false
    /// What the socket has not taken yet, in bytes, without what is left of a tree.
    private(set) var queuedByteCount = 0

    private static let pieceByteCount = 256 << 10
    private static let longestItem = 1 << 20

    init(_ channel: any Channel) {
        self.channel = channel
    }

    func append(_ write: (inout ByteBuffer) -> Void) {
        let before = collected.writerIndex
        count(1)
        write(&collected)
        queuedByteCount += collected.writerIndex - before
    }

    /// Bytes that other links may be sent too: with nothing to stand behind, they are shared.
    ///
    /// - Parameter count: how many messages they are.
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
        goOn()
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

    /// The socket takes more, or no more.
    func writabilityChanged() {
        goOn()
    }

    /// - Parameter resets: discards what the other side has not received yet.
    func close(resets: Bool = false) {
        isClosed = true
        waiting = []
        stream = nil
        if resets { channel.closeWithReset() } else { channel.close(promise: nil) }
    }

    /// Ends a buffer: what comes next does not belong to it.
    private func settle() {
        guard collected.readableBytes > 0 else { return }
        var next = ByteBuffer()
        swap(&next, &collected)
        let count = collectedCount
        collectedCount = 0
        if case .packets(var last, let messages) = waiting.last,
            last.readableBytes < Self.longestItem
        {
            // Taken out, so that there is one owner and nothing is copied but the new bytes.
            waiting.removeLast()
            last.writeImmutableBuffer(next)
            waiting.append(.packets(last, messages: messages + count))
        } else {
            waiting.append(.packets(next, messages: count))
        }
    }

    private func goOn() {
        while !isClosed {
            if stream != nil {
                guard channel.isWritable, !isGoingOn else { return }
                if writePiece() { return goOnLater() }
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

    /// - Returns: whether there is more of the tree.
    private func writePiece() -> Bool {
        var piece = ByteBuffer()
        piece.reserveCapacity(Self.pieceByteCount + 4096)
        let isMore = stream?.writeNext(to: &piece, atLeast: Self.pieceByteCount) ?? false
        if !isMore { stream = nil }
        queuedByteCount += piece.readableBytes
        write(piece, of: 0, isTree: true)
        return isMore
    }

    /// The other connections of the loop get their turn between two pieces.
    private func goOnLater() {
        isGoingOn = true
        // A task for now would run before the sockets are looked at.
        let soon = TimeAmount.microseconds(20)
        channel.eventLoop.assumeIsolated().scheduleTask(in: soon) { [weak self] in
            self?.isGoingOn = false
            self?.goOn()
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
