import AviaryStorage
import NIOCore

/// Answers the word `feed` on a client port, for `aviary changes` and `aviary backup --follow`.
///
/// The handler takes over the connection's input. A backup answers each progress mark with a
/// `BackupStatus`, once everything before that mark is on its disk.
final class FeedWord: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private struct Output: StreamOutput {
        let channel: any Channel
        /// Set once the stream has been admitted, and has sent something.
        let hasBegun: NIOLoopBoundBox<Bool>

        func send(_ bytes: ByteBuffer) -> EventLoopFuture<Void> {
            hasBegun.value = true
            return channel.writeAndFlush(bytes)
        }

        func end(with error: FeedError) -> EventLoopFuture<Void> {
            channel.writeAndFlush(ByteBuffer(bytes: error.line))
        }
    }

    private let output: Output
    /// Nil unless the stream is a backup's.
    private let feed: ChangeFeed?
    private var input = ByteBuffer()

    private init(_ output: Output, feed: ChangeFeed?) {
        self.output = output
        self.feed = feed
    }

    /// - Parameter context: of the connection's handler, which receives no more input.
    static func start(_ request: WordRequest, _ context: ChannelHandlerContext, _ monitor: Monitor)
    {
        let output = Output(
            channel: context.channel, hasBegun: NIOLoopBoundBox(false, eventLoop: context.eventLoop)
        )
        guard let query = request.decoded(as: FeedQuery.self) else {
            let advice = "the arguments are malformed; write them as in feed {\"path\": \"/app\"}"
            return ChangeStream.end(output, with: FeedError(.malformed, advice))
        }
        let caller: Caller
        do {
            caller = try request.caller(monitor)
        } catch {
            return ChangeStream.end(output, with: FeedError(error))
        }
        do {
            try context.pipeline.syncOperations.addHandler(
                FeedWord(output, feed: query.backup == true ? monitor.feed : nil),
                position: .before(context.handler))
        } catch {
            return context.close(promise: nil)
        }
        ChangeStream.start(query, for: caller, to: output, monitor)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard let feed, output.hasBegun.value else { return }
        input.writeImmutableBuffer(unwrapInboundIn(data))
        while let status = BackupStatus(from: &input) { feed.note(status) }
        input.discardReadBytes()
    }

    /// A reader that has gone frees its slot at once.
    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard event as? ChannelEvent == .inputClosed else {
            return context.fireUserInboundEventTriggered(event)
        }
        context.close(promise: nil)
    }
}
