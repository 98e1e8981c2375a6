import AviaryClient
import NIOCore
import NIOPosix

/// A connection that has sent the word `feed`. It reads from its socket only on request, so a slow consumer
/// slows the server's stream.
struct FeedConnection: Sendable {
    /// A server sends a progress mark every second. One that is silent for this long is given up.
    private static let silenceLimit = TimeAmount.seconds(5)

    private let channel: any Channel
    private let inbox: NIOLoopBound<Inbox>

    static func open(
        _ host: Host, over transport: Transport, request: String
    ) async throws(ConnectionFailure) -> FeedConnection {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        do {
            let channel = try await transport.connect(host, loop, silenceLimit).get()
            if let secure = transport.secure, !host.isSocket {
                try await secure(channel, host, silenceLimit).get()
            }
            return try await loop.submit {
                let inbox = Inbox()
                try channel.pipeline.syncOperations.addHandler(inbox)
                channel.writeAndFlush(ByteBuffer(string: request), promise: nil)
                return FeedConnection(channel: channel, inbox: NIOLoopBound(inbox, eventLoop: loop))
            }.get()
        } catch {
            throw ConnectionFailure(error)
        }
    }

    /// Waits for the next bytes.
    func read() async throws(ConnectionFailure) -> ByteBuffer {
        do {
            return try await channel.eventLoop.flatSubmit { inbox.value.next(on: channel) }.get()
        } catch {
            throw ConnectionFailure(error)
        }
    }

    /// Confirms that everything up to a progress mark's time is durable.
    func confirm(timeMilliseconds: Int64) {
        channel.writeAndFlush(ByteBuffer(integer: timeMilliseconds), promise: nil)
    }

    func close() { channel.close(promise: nil) }

    private final class Inbox: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer

        private var bytes = ByteBuffer()
        private var waiter: EventLoopPromise<ByteBuffer>?
        private var failure: (any Error)?

        func next(on channel: any Channel) -> EventLoopFuture<ByteBuffer> {
            let promise = channel.eventLoop.makePromise(of: ByteBuffer.self)
            waiter = promise
            let timeout = channel.eventLoop.assumeIsolated().scheduleTask(in: silenceLimit) {
                self.waiter.take()?.fail(ChannelError.connectTimeout(silenceLimit))
            }
            settle(channel)
            return promise.futureResult.always { _ in timeout.cancel() }
        }

        private func settle(_ channel: any Channel) {
            if bytes.readableBytes > 0 {
                waiter.take()?.succeed(exchange(&bytes, with: ByteBuffer()))
            } else if failure != nil || !channel.isActive {
                waiter.take()?.fail(failure ?? ChannelError.alreadyClosed)
            } else if waiter != nil {
                channel.read()
            }
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            bytes.writeImmutableBuffer(unwrapInboundIn(data))
        }

        func channelReadComplete(context: ChannelHandlerContext) { settle(context.channel) }

        func channelInactive(context: ChannelHandlerContext) { settle(context.channel) }

        func errorCaught(context: ChannelHandlerContext, error: any Error) {
            failure = failure ?? error
            settle(context.channel)
        }
    }
}
