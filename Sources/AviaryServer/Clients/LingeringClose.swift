import AviarySockets
import NIOCore

/// Closes a connection whose client may still be sending. A plain close would answer that input with a
/// reset, which can destroy replies that the client has not read yet.
///
/// The handler sits below TLS. It shuts down the output, and discards input until the client hangs up. That its
/// kernel has the replies is not enough, since the client itself may be paused.
final class LingeringClose: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer

    private let waits: Bool

    private init(waits: Bool) { self.waits = waits }

    /// Call on the event loop, once all output is in the socket.
    ///
    /// - Parameter waits: false closes at once, without waiting for the client's close_notify either.
    static func begin(on channel: any Channel, waits: Bool) {
        do {
            try channel.pipeline.syncOperations.addHandler(
                LingeringClose(waits: waits), position: .first)
        } catch {
            channel.close(promise: nil)
        }
    }

    func handlerAdded(context: ChannelHandlerContext) {
        guard waits else { return context.close(promise: nil) }
        context.close(mode: .output, promise: nil)
        context.read()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {}

    func channelReadComplete(context: ChannelHandlerContext) { context.read() }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event as? ChannelEvent == .inputClosed { context.close(promise: nil) }
    }
}
