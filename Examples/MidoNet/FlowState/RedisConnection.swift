import Glibc
import NIOCore
import NIOPosix

/// A connection to Redis or Valkey, for one task at a time. Any error ends it, even an error reply.
final class RedisConnection: Sendable {
    private typealias Replies = AsyncThrowingStream<[String], any Error>

    private static let timeoutSeconds: Int64 = 5

    private let channel: any Channel
    private let replies: Replies
    private let feed: Replies.Continuation

    init(to url: RedisURL) async throws {
        let (replies, feed) = Replies.makeStream()
        self.replies = replies
        self.feed = feed
        channel = try await Self.connect(to: url)
        // Added only now, or a failed attempt at one of the host's addresses would end the replies.
        try await channel.eventLoop.submit { [channel] in
            try channel.pipeline.syncOperations.addHandler(ReplyReader(feed))
            if !channel.isActive { feed.finish() }
        }.get()
        if !url.login.isEmpty { try await send([["AUTH"] + url.login]) }
        try await send([["SELECT", "\(url.database)"]])
    }

    deinit { channel.close(promise: nil) }

    /// Sends commands in a pipeline.
    ///
    /// - Returns: the strings and numbers of the last reply.
    @discardableResult
    func send(_ commands: [[String]]) async throws -> [String] {
        var bytes = ByteBuffer()
        for command in commands {
            bytes.writeString("*\(command.count)\r\n")
            for word in command { bytes.writeString("$\(word.utf8.count)\r\n\(word)\r\n") }
        }
        let timeout = channel.eventLoop.scheduleTask(in: .seconds(Self.timeoutSeconds)) { [feed] in
            feed.finish(throwing: FlowStateError("no reply for \(Self.timeoutSeconds) seconds"))
        }
        defer { timeout.cancel() }
        channel.writeAndFlush(bytes, promise: nil)
        var missing = commands.count
        for try await reply in replies {
            missing -= 1
            if missing == 0 { return reply }
        }
        try Task.checkCancellation()
        throw FlowStateError("the connection is closed")
    }

    private static func connect(to url: RedisURL) async throws -> any Channel {
        do {
            return try await ClientBootstrap(group: .singletonMultiThreadedEventLoopGroup)
                .connectTimeout(.seconds(timeoutSeconds))
                .connect(host: url.host, port: url.port).get()
        } catch let error as NIOConnectionError {
            throw error.connectionErrors.first.map { explain($0.error) }
                ?? FlowStateError("\(url.host) does not resolve")
        } catch ChannelError.connectTimeout {
            throw FlowStateError("no connection for \(timeoutSeconds) seconds")
        }
    }
}

private func explain(_ error: any Error) -> FlowStateError {
    FlowStateError(
        (error as? IOError).map { String(cString: strerror($0.errnoCode)) } ?? "\(error)")
}

private final class ReplyReader: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let feed: AsyncThrowingStream<[String], any Error>.Continuation
    private var parser = RESPParser()

    init(_ feed: AsyncThrowingStream<[String], any Error>.Continuation) {
        self.feed = feed
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        do {
            for reply in try parser.parse(unwrapInboundIn(data)) { feed.yield(reply) }
        } catch {
            errorCaught(context: context, error: error)
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        feed.finish(throwing: explain(error))
        context.close(promise: nil)
    }

    func channelInactive(context: ChannelHandlerContext) { feed.finish() }
}
