package import AviaryClient
package import NIOCore
import NIOPosix

/// Sends one four letter word to a server, and reads the answer.
package struct FourLetterProbe: Sendable {
    package let host: Host
    package let transport: Transport
    package static let limit = TimeAmount.seconds(3)

    package init(host: String, port: Int, over transport: Transport = .tcp) {
        self.host = Host(name: host, port: port)
        self.transport = transport
    }

    /// Returns the answer to a word, or nil if no answer arrives in time.
    package func ask(_ word: String) async -> String? {
        do throws(ConnectionFailure) {
            return try await answer(to: word)
        } catch {
            return nil
        }
    }

    /// Returns the answer to a word, which is empty if the server closes the connection without
    /// answering.
    ///
    /// - Throws: if the connection fails or times out.
    package func answer(to word: String) async throws(ConnectionFailure) -> String {
        try await exchange { pipeline, answer in
            let exchange = WordExchange(word) { text, error in
                // In TLS 1.3 a server refuses a certificate only after the handshake.
                if text.isEmpty, let error, case .insecure = ConnectionFailure(error) {
                    return answer.fail(error)
                }
                answer.succeed(text)
            }
            try pipeline.syncOperations.addHandler(exchange)
        }
    }

    /// Connects, and waits at most `limit` for the answer.
    ///
    /// - Parameter start: adds the handlers that turn `autoRead` on and fulfil the promise. It runs
    ///   on the connection's event loop.
    package func exchange<Answer: Sendable>(
        _ start: @escaping @Sendable (ChannelPipeline, EventLoopPromise<Answer>) throws -> Void
    ) async throws(ConnectionFailure) -> Answer {
        let answer = MultiThreadedEventLoopGroup.singleton.any().makePromise(of: Answer.self)
        do {
            let channel = try await connect()
            channel.eventLoop.scheduleTask(in: Self.limit) {
                answer.fail(ChannelError.connectTimeout(Self.limit))
                channel.close(promise: nil)
            }
            try await channel.eventLoop.submit { try start(channel.pipeline, answer) }.get()
            return try await answer.futureResult.get()
        } catch {
            answer.fail(error)
            throw ConnectionFailure(error)
        }
    }

    /// The channel is returned with `autoRead` off.
    private func connect() async throws -> any Channel {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let channel = try await transport.connect(host, loop, Self.limit).get()
        if let secure = transport.secure, !host.isSocket {
            try await secure(channel, host, Self.limit).get()
        }
        return channel
    }
}

/// Sends a word, and collects the reply until the server closes the connection.
package final class WordExchange: ChannelInboundHandler {
    package typealias InboundIn = ByteBuffer
    package typealias OutboundOut = ByteBuffer

    /// The limit on an answer's size, which is more than any server sends.
    package static let maximumResponseBytes = 8 << 20

    private let word: String
    private let ended: (_ answer: String, _ failure: (any Error)?) -> Void
    private var text = ByteBuffer()
    private var failure: (any Error)?

    /// - Parameter ended: called once, with the answer and the first error, if any.
    package init(
        _ word: String, ended: @escaping (_ answer: String, _ failure: (any Error)?) -> Void
    ) {
        self.word = word
        self.ended = ended
    }

    package func handlerAdded(context: ChannelHandlerContext) {
        guard context.channel.isActive else { return ended("", nil) }
        context.writeAndFlush(wrapOutboundOut(ByteBuffer(string: word)), promise: nil)
        context.channel.setOption(.autoRead, value: true).whenFailure { _ in }
    }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        text.writeImmutableBuffer(unwrapInboundIn(data))
        if text.readableBytes > Self.maximumResponseBytes { context.close(promise: nil) }
    }

    package func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if failure == nil { failure = error }
        context.close(promise: nil)
    }

    package func channelInactive(context: ChannelHandlerContext) {
        ended(String(buffer: text), failure)
    }
}
