import DequeModule
import NIOCore

/// Passes a client's output to NIOSSL in portions that fit its initial buffers, which never shrink.
/// Each write still ends a record.
///
/// Output is encrypted only as the socket drains, so a large reply is never in memory twice. While
/// flushed output waits here, the channel is unwritable.
final class PlaintextHandler: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    /// The initial sizes of NIOSSL's output buffer and write queue.
    private static let portionBytes = 16 << 10
    private static let portionRecords = 96
    /// The most that any cipher suite adds to a record.
    private static let recordOverheadBytes = 96
    private static let portionsPerSystemCall = 16

    let socket: CiphertextHandler
    private var writes: Deque<(bytes: ByteBuffer, promise: EventLoopPromise<Void>?)> = []
    /// The output that has yet to be encrypted.
    private(set) var queuedBytes = 0
    private var isQueueLarge = false
    private var isSending = false
    private var isClosed = false

    init(above socket: CiphertextHandler) { self.socket = socket }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        if isClosed {
            promise?.fail(ChannelError.ioOnClosedChannel)
            return
        }
        let bytes = unwrapOutboundIn(data)
        queuedBytes += bytes.readableBytes
        writes.append((bytes, promise))
        if writes.count > Self.portionRecords { isQueueLarge = true }
    }

    func flush(context: ChannelHandlerContext) {
        if exchange(&isSending, with: true) { return }
        while !writes.isEmpty, context.channel.isWritable {
            socket.corking {
                for _ in 0..<Self.portionsPerSystemCall where !writes.isEmpty {
                    encryptPortion(context)
                }
            }
        }
        isSending = false
        if writes.isEmpty, exchange(&isQueueLarge, with: false) { writes = [] }
    }

    private func encryptPortion(_ context: ChannelHandlerContext) {
        var room = Self.portionBytes
        for index in 0..<Self.portionRecords {
            room -= Self.recordOverheadBytes
            guard let count = writes.first?.bytes.readableBytes else { break }
            if count > room {
                if index == 0, let part = writes[0].bytes.readSlice(length: room) {
                    queuedBytes -= room
                    context.write(wrapOutboundOut(part), promise: nil)
                }
                break
            }
            let (bytes, promise) = writes.removeFirst()
            (queuedBytes, room) = (queuedBytes - count, room - count)
            context.write(wrapOutboundOut(bytes), promise: promise)
        }
        context.flush()
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if isSending { return }
        flush(context: context)
        context.fireChannelWritabilityChanged()
    }

    func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        discardWrites()
        context.close(mode: mode, promise: promise)
    }

    func channelInactive(context: ChannelHandlerContext) {
        discardWrites()
        context.fireChannelInactive()
    }

    private func discardWrites() {
        (isClosed, queuedBytes) = (true, 0)
        for write in exchange(&writes, with: []) {
            write.promise?.fail(ChannelError.ioOnClosedChannel)
        }
    }
}
