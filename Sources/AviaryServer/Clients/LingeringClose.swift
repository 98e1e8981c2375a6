import AviarySockets
import NIOCore

/// Closes a connection whose client may still be sending. A plain close would answer that input with a
/// reset, which can destroy replies that the client has not read yet.
///
/// The handler sits below TLS. It shuts down the output, and discards input until the client hangs up, or
/// has acknowledged everything and is silent.
final class LingeringClose: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer

    private static let silence = TimeAmount.milliseconds(50)
    private var isQuiet = false

    /// Call on the event loop, once all output is in the socket.
    static func begin(on channel: any Channel) {
        do {
            try channel.pipeline.syncOperations.addHandler(LingeringClose(), position: .first)
        } catch {
            channel.close(promise: nil)
        }
    }

    func handlerAdded(context: ChannelHandlerContext) {
        context.close(mode: .output, promise: nil)
        context.read()
        closeWhenQuiet(context)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) { isQuiet = false }

    func channelReadComplete(context: ChannelHandlerContext) { context.read() }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event as? ChannelEvent == .inputClosed { context.close(promise: nil) }
    }

    private func closeWhenQuiet(_ context: ChannelHandlerContext) {
        guard context.channel.isActive else { return }
        if isQuiet { return context.close(promise: nil) }
        // The FIN counts as one byte.
        isQuiet = context.channel.unacknowledgedByteCount <= 1
        context.eventLoop.assumeIsolated().scheduleTask(in: Self.silence) {
            self.closeWhenQuiet(context)
        }
    }
}
