package import AviaryClient
package import NIOCore
import NIOPosix

/// A connection for one of Aviary's own words. It reads from its socket only on request, so a slow
/// consumer slows the server's stream.
package struct WordConnection: Sendable {
    private let channel: any Channel
    private let inbox: NIOLoopBound<Inbox>
    /// A server that is silent for this long is given up.
    private let silenceLimit: TimeAmount
    let origins: LoginOrigins

    package static func open(
        _ host: Host, over transport: Transport, silenceLimit: TimeAmount, origins: LoginOrigins
    ) async throws(WordFailure) -> WordConnection {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        do {
            let channel = try await transport.connect(host, loop, silenceLimit).get()
            if let secure = transport.secure, !host.isSocket {
                try await secure(channel, host, silenceLimit).get()
            }
            return try await loop.submit {
                let inbox = Inbox()
                // Small reads let the server see a slow consumer's progress.
                try channel.syncOptions?.setOption(.maxMessagesPerRead, value: 1)
                try channel.pipeline.syncOperations.addHandler(inbox)
                return WordConnection(
                    channel: channel, inbox: NIOLoopBound(inbox, eventLoop: loop),
                    silenceLimit: silenceLimit, origins: origins)
            }.get()
        } catch {
            throw WordFailure(error, origins)
        }
    }

    package func send(_ bytes: ByteBuffer) { channel.writeAndFlush(bytes, promise: nil) }

    /// Waits for the next bytes.
    package func read() async throws(WordFailure) -> ByteBuffer {
        do {
            return try await channel.eventLoop.flatSubmit {
                inbox.value.next(on: channel, within: silenceLimit)
            }.get()
        } catch {
            throw WordFailure(error, origins)
        }
    }

    /// The next bytes; nil if the connection has ended, in order or not.
    package func readUnlessEnded() async throws(WordFailure) -> ByteBuffer? {
        do {
            return try await read()
        } catch {
            guard case .connection(let failure) = error, failure != .silent else { throw error }
            return nil
        }
    }

    /// The text to add to the server's refusal.
    package var loginNote: String { origins.all }

    package func close() { channel.close(promise: nil) }

    private final class Inbox: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer

        private var bytes = ByteBuffer()
        private var waiter: EventLoopPromise<ByteBuffer>?
        private var failure: (any Error)?

        func next(on channel: any Channel, within silenceLimit: TimeAmount) -> EventLoopFuture<
            ByteBuffer
        > {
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

extension String {
    /// This refusal, continued by a connection's `loginNote`, which begins with a semicolon.
    package func adding(loginNote note: String) -> String {
        hasSuffix(".") && !note.isEmpty ? String(dropLast()) + note : self + note
    }
}
