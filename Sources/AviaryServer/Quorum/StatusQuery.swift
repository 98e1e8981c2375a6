import AviaryConfiguration
import AviaryWire
import NIOCore

/// The outcome of a `StatusRequest`.
package enum MemberStatus: Sendable {
    /// The member's answers, keyed by four letter word.
    case answers([String: String])
    /// No connection could be made, for this reason.
    case unreachable(String)
    case timedOut
    /// The member is running, but did not answer the request, for this reason.
    case rejected(String)

    package static let words = ["srvr", "mntr", "conf", "cons", "dirs", "hash"]
    /// `words` plus `wait`.
    static let allWords = words + [FourLetterWords.waitingWord]
    /// Among the answers, the member's time in milliseconds since 1970.
    package static let timeKey = "time"
}

/// Sends one `StatusRequest` and collects the reply, on the event loop of the links.
final class StatusQuery: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private static let timeout = TimeAmount.seconds(3)
    /// The limit on a reply's size. `cons` takes about 200 bytes for each client.
    private static let maximumReplyBytes = 16 << 20

    private let status: EventLoopPromise<MemberStatus>
    private var reply = ByteBuffer()

    private init(_ status: EventLoopPromise<MemberStatus>) { self.status = status }

    static func ask(
        _ member: PeerAddress, _ request: StatusRequest, _ security: MemberSecurity,
        on loop: any EventLoop
    ) -> EventLoopFuture<MemberStatus> {
        let status = loop.makePromise(of: MemberStatus.self)
        let dial = MemberDial(
            to: member.id, at: member.election, security, greeting: request.bytes
        ) { result in
            switch result {
            case .success(let channel): StatusQuery(status).read(channel)
            case .failure(let failure):
                let reason = failure.description
                status.succeed(failure.wasConnected ? .rejected(reason) : .unreachable(reason))
            }
        }
        let deadline = loop.scheduleTask(in: timeout) { status.succeed(.timedOut) }
        // Also report a timeout if the loop shuts down.
        deadline.futureResult.whenFailure { _ in status.succeed(.timedOut) }
        status.futureResult.assumeIsolated().whenComplete { _ in
            deadline.cancel()
            dial.cancel()
        }
        dial.start(on: loop, within: .init(connecting: timeout * 2, handshake: timeout * 2))
        return status.futureResult
    }

    private func read(_ channel: any Channel) {
        status.futureResult.whenComplete { _ in channel.close(promise: nil) }
        channel.closeFuture.assumeIsolated().whenComplete { [self] _ in
            status.succeed(
                StatusRequest.answers(in: reply).map { .answers($0) }
                    ?? .rejected("it does not answer status requests"))
        }
        do {
            try channel.pipeline.syncOperations.addHandler(self)
            try channel.syncOptions?.setOption(.autoRead, value: true)
        } catch {
            channel.close(promise: nil)
        }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        reply.writeImmutableBuffer(unwrapInboundIn(data))
        if reply.readableBytes > Self.maximumReplyBytes { context.close(promise: nil) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }
}
