import NIOCore

/// Holds back the start of a TLS handshake, and stops reading, until `HandshakeQueue` has a place
/// for the connection.
final class HandshakeGate: ChannelDuplexHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = NIOAny

    private var context: ChannelHandlerContext?
    /// A copy of the input, so that a waiting client does not pin a whole read buffer.
    private var held = ByteBuffer()

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }
    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        held.writeImmutableBuffer(unwrapInboundIn(data))
    }

    func channelReadComplete(context: ChannelHandlerContext) {}
    func read(context: ChannelHandlerContext) {}

    /// Lets the handshake begin, unless the client has left meanwhile.
    func open() {
        guard let context, context.channel.isActive else { return }
        let channel = context.channel
        context.fireChannelRead(wrapInboundOut(held))
        context.fireChannelReadComplete()
        guard channel.isActive else { return }
        channel.pipeline.syncOperations.removeHandler(context: context, promise: nil)
        channel.read()
    }
}
