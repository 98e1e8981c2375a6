import AviaryClient
import AviaryCommandLine
import NIOCore
import NIOHTTP1

extension FourLetterProbe {
    /// Sends one HTTP request instead of a word.
    ///
    /// - Returns: nil if the server closes the connection without a complete response.
    func response(
        to method: HTTPMethod, _ uri: String, headers: HTTPHeaders = [:], body: String = ""
    ) async throws(ConnectionFailure) -> (status: HTTPResponseStatus, body: String)? {
        var head = HTTPRequestHead(version: .http1_1, method: method, uri: uri, headers: headers)
        if !headers.contains(name: "Host") { head.headers.add(name: "Host", value: "\(host)") }
        head.headers.add(name: "Connection", value: "close")
        head.headers.add(name: "Content-Length", value: "\(body.utf8.count)")

        let response: NIOHTTPClientResponseFull? = try await exchange { [head] pipeline, answer in
            try pipeline.syncOperations.addHTTPClientHandlers()
            try pipeline.syncOperations.addHandlers(
                NIOHTTPClientResponseAggregator(
                    maxContentLength: WordExchange.maximumResponseBytes),
                HTTPExchange(head: head, body: body, answer: answer))
        }
        return response.map { ($0.head.status, String(buffer: $0.body ?? ByteBuffer())) }
    }
}

private final class HTTPExchange: ChannelInboundHandler {
    typealias InboundIn = NIOHTTPClientResponseFull
    typealias OutboundOut = HTTPClientRequestPart

    private let head: HTTPRequestHead
    private let body: String
    /// Only its first value counts.
    private let answer: EventLoopPromise<InboundIn?>

    init(head: HTTPRequestHead, body: String, answer: EventLoopPromise<InboundIn?>) {
        self.head = head
        self.body = body
        self.answer = answer
    }

    func handlerAdded(context: ChannelHandlerContext) {
        guard context.channel.isActive else { return answer.succeed(nil) }
        context.write(wrapOutboundOut(.head(head)), promise: nil)
        context.write(wrapOutboundOut(.body(.byteBuffer(ByteBuffer(string: body)))), promise: nil)
        context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
        context.channel.setOption(.autoRead, value: true).whenFailure { _ in }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        answer.succeed(unwrapInboundIn(data))
        context.close(promise: nil)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }

    func channelInactive(context: ChannelHandlerContext) { answer.succeed(nil) }
}
