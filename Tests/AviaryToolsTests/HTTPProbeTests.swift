import AviaryCommandLine
import NIOCore
import NIOPosix
import TestSupport
import Testing

@testable import AviaryTools

@Suite(.sessions)
struct HTTPProbeTests {
    @Test(
        arguments: [
            ("HTTP/1.1 200 OK\r\nX-Note: {\r\nContent-Length: 2\r\n\r\n{}", "200 {}"),
            (
                "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n{\r\n1\r\n}\r\n0\r\n\r\n",
                "200 {}"
            ),
            ("HTTP/1.0 503 Service Unavailable\r\n\r\n{}", "503 {}"),
            ("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n{}", nil),
            ("imok", nil),
            ("", nil),
        ] as [(String, String?)])
    func `a complete response is read in any framing, and nothing else is`(
        reply: String, expected: String?
    ) async throws {
        let server = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { $0.pipeline.addHandler(FixedReply(text: reply)) }
            .bind(host: "127.0.0.1", port: 0).get()
        defer { server.close(promise: nil) }

        let probe = FourLetterProbe(
            host: "127.0.0.1", port: try #require(server.localAddress?.port))
        let response = try await probe.response(to: .GET, "/")
        #expect(response.map { "\($0.status.code) \($0.body)" } == expected)
    }
}

private final class FixedReply: ChannelInboundHandler, Sendable {
    typealias InboundIn = ByteBuffer

    private let text: String

    init(text: String) { self.text = text }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let channel = context.channel
        channel.writeAndFlush(ByteBuffer(string: text)).whenComplete { _ in
            channel.close(promise: nil)
        }
    }
}
