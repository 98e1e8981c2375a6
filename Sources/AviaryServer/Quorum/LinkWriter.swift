import AviarySockets
import AviaryStorage
import AviaryTLS
import NIOCore

/// Writes a quorum link's `SendQueue` to its socket.
final class LinkWriter {
    private static let betweenSamples = TimeAmount.milliseconds(10)

    var queue = SendQueue()
    /// Called when the socket has accepted a chunk of a snapshot.
    var progressed: (() -> Void)?
    /// Called when the socket has accepted all bytes queued before a mark.
    var drained: (() -> Void)?
    /// Called for a sample of flushes, once the queue is empty, with the number of messages in the
    /// flush and the time that they took.
    var measured: ((_ messages: Int, TimeAmount) -> Void)?
    /// The flush being measured, until the queue is empty.
    private var sample: (messages: Int, since: NIODeadline)?
    private var lastSample = NIODeadline.uptimeNanoseconds(0)
    /// The number of messages appended before the last flush.
    private var flushedCount = 0
    private let channel: any Channel
    private var lastWrite: EventLoopFuture<Void>?
    /// The writes that the channel has yet to complete.
    private var pendingWrites = 0
    /// Nil on a link with TLS.
    private let sender: DirectSender?
    private var isYielding = false
    private var isClosed = false

    init(_ channel: any Channel) {
        self.channel = channel
        sender = channel.hasTLS ? nil : DirectSender(channel)
    }

    func flush() {
        takeSample()
        writeQueued()
    }

    func writabilityChanged() {
        writeQueued()
    }

    /// - Parameter resets: whether to reset the connection, discarding any bytes that the peer has
    ///   not received yet.
    func close(resets: Bool = false) {
        isClosed = true
        queue.discard()
        if resets { channel.closeWithReset() } else { channel.close(promise: nil) }
    }

    private func takeSample() {
        let messages = queue.messages.all - exchange(&flushedCount, with: queue.messages.all)
        guard measured != nil, sample == nil, messages > 0 else { return }
        let now = NIODeadline.now()
        if now - lastSample < Self.betweenSamples { return }
        lastSample = now
        sample = (messages, now)
    }

    private func writeQueued() {
        while !isClosed, let output = queue.next(isWritable: channel.isWritable && !isYielding) {
            switch output {
            case .write(let bytes, let receipt):
                if queue.isStreaming { yieldBeforeNextChunk() }
                write(bytes, receipt)
            case .mark: afterLastWrite { if !self.isClosed { self.drained?() } }
            }
        }
    }

    /// Lets the event loop serve its other connections.
    private func yieldBeforeNextChunk() {
        isYielding = true
        channel.eventLoop.yield { [weak self] in
            self?.isYielding = false
            self?.writeQueued()
        }
    }

    private func afterLastWrite(_ body: @escaping () -> Void) {
        guard let lastWrite else { return body() }
        lastWrite.assumeIsolated().whenSuccess(body)
    }

    private func write(_ bytes: ByteBuffer, _ receipt: SendQueue.Receipt) {
        var bytes = bytes
        // The first write goes through the channel, behind anything that the handshake has left there.
        if let sender, lastWrite != nil, pendingWrites == 0 {
            bytes.moveReaderIndex(forwardBy: sender.write(bytes))
            if bytes.readableBytes == 0 { return accepted(receipt) }
        }
        // Set before the write, which can re-enter this writer through a change of writability.
        let written = channel.eventLoop.makePromise(of: Void.self)
        lastWrite = written.futureResult
        pendingWrites += 1
        channel.writeAndFlush(bytes, promise: written)
        written.futureResult.assumeIsolated().whenComplete { _ in
            self.pendingWrites -= 1
            self.accepted(receipt)
        }
    }

    private func accepted(_ receipt: SendQueue.Receipt) {
        queue.accepted(receipt)
        if queue.isEmpty, let sample = sample.take() {
            measured?(sample.messages, .now() - sample.since)
        }
        if receipt.isOfSnapshot && !isClosed { progressed?() }
    }
}
