import NIOCore

/// Hands each accepted channel to its event loop in one wake-up.
///
/// NIO's `AcceptHandler` takes three: it initializes the channel on its loop, returns to the
/// listener's loop, and goes back to register it. A loop runs its tasks in order, so the
/// registration can be queued right behind the initialization.
final class AcceptedChannelHandler: ChannelInboundHandler {
    typealias InboundIn = any Channel

    private let initialize: @Sendable (any Channel) throws -> Void

    init(initialize: @escaping @Sendable (any Channel) throws -> Void) {
        self.initialize = initialize
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let channel = unwrapInboundIn(data)
        channel.eventLoop.execute { [initialize] in
            do { try initialize(channel) } catch { channel.close(promise: nil) }
        }
        // If NIO renames its handler, the channel takes the slower path through it.
        let skipped = try? context.pipeline.syncOperations.context(name: "AcceptHandler")
        (skipped ?? context).fireChannelRead(data)
    }
}
