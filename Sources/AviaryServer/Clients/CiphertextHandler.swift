import NIOCore

/// Sits between a client's socket and NIOSSL, whose buffers never shrink. It passes input on in parts
/// that fit them, and gathers the small flushes of `PlaintextHandler` into one system call.
final class CiphertextHandler: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private let buffers: ReadBuffers
    private var records = RecordSplitter()
    private var context: ChannelHandlerContext?
    private var isCorked = false
    /// Nil unless the socket is metered. It must learn of input before a record is complete, or the
    /// window would open too late for the rest of that record.
    var meter: SocketMeter?

    init(_ buffers: ReadBuffers) { self.buffers = buffers }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }
    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var bytes = unwrapInboundIn(data)
        defer { buffers.recycle(&bytes) }
        meter?.didRead(bytes.readableBytes)
        while context.channel.isActive, let part = records.next(from: &bytes) {
            context.fireChannelRead(wrapInboundOut(part))
            // NIOSSL empties its buffer only on this event.
            if bytes.readableBytes > 0 { context.fireChannelReadComplete() }
        }
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        let bytes = unwrapOutboundIn(data)
        // Otherwise each small record that waits for a slow reader would pin a whole buffer.
        let isSparse = bytes.readableBytes < bytes.storageCapacity / 2
        context.write(
            isSparse ? wrapOutboundOut(ByteBuffer(bytes: bytes.readableBytesView)) : data,
            promise: promise)
    }

    func flush(context: ChannelHandlerContext) {
        if !isCorked { context.flush() }
    }

    /// Replaces all flushes during `body` by one at its end.
    func corking(_ body: () -> Void) {
        isCorked = true
        body()
        isCorked = false
        context?.flush()
    }
}
