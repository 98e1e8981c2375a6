import AviaryWire
import NIOCore
import NIOPosix
import Synchronization

/// A server that shakes hands and answers the word "isro", and nothing else.
final class FakeServer: Sendable {
    let port: Int
    private let listener: any Channel

    static func start(readOnly: Bool) async throws -> FakeServer {
        let listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(Answers(readOnly: readOnly))
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        return FakeServer(listener)
    }

    private init(_ listener: any Channel) {
        self.listener = listener
        port = listener.localAddress?.port ?? 0
    }

    func stop() async {
        try? await listener.close()
    }

    private final class Answers: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        typealias OutboundOut = ByteBuffer

        private let readOnly: Bool
        private var isConnected = false

        init(readOnly: Bool) {
            self.readOnly = readOnly
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let bytes = unwrapInboundIn(data)
            if bytes.readableBytesView.elementsEqual("isro".utf8) {
                let word = ByteBuffer(string: readOnly ? "ro" : "rw")
                context.writeAndFlush(wrapOutboundOut(word), promise: nil)
                context.close(promise: nil)
                return
            }
            if isConnected { return }
            isConnected = true
            var answer = ByteBuffer()
            let start = answer.beginFrame()
            ConnectResponse(
                timeoutMilliseconds: 10_000, session: SessionID(0x77),
                password: [UInt8](repeating: 1, count: 16), readOnly: readOnly
            ).write(to: &answer)
            answer.endFrame(start)
            context.writeAndFlush(wrapOutboundOut(answer), promise: nil)
        }
    }
}
