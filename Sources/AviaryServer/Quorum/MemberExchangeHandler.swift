import AviaryKerberos
import AviaryWire
import NIOCore

/// Runs a handshake before the link's own messages, and then removes itself from the pipeline. The
/// handler requests reads itself, since `autoRead` is off.
final class MemberExchangeHandler: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    private var exchange: any MemberExchange
    private let limit: TimeAmount
    private var bytes = ByteBuffer()
    private var deadline: Scheduled<Void>?
    /// Whether the handshake is waiting for an authentication step that runs on another thread.
    private var isWaiting = false
    /// The completion handler; nil once it has been called.
    private var finished: ((Result<Void, MemberRefusal>) -> Void)?

    /// The buffer limit, which leaves room for an initial message and an authentication packet.
    private static var maximumBytes: Int { KerberosAcceptor.maximumTokenBytes + (16 << 10) }

    /// - Parameter finished: called once, on the loop. The link's handler is added inside this
    ///   callback, and gets any bytes that followed the handshake. After a failure the connection
    ///   is closed.
    init(
        _ exchange: any MemberExchange, within limit: TimeAmount,
        finished: @escaping (Result<Void, MemberRefusal>) -> Void
    ) {
        self.exchange = exchange
        self.limit = limit
        self.finished = finished
    }

    func handlerAdded(context: ChannelHandlerContext) {
        if context.channel.isActive { begin(context) }
    }

    func channelActive(context: ChannelHandlerContext) {
        begin(context)
        context.fireChannelActive()
    }

    /// May be called twice: the channel can be active when the handler is added, become active
    /// later, or both.
    private func begin(_ context: ChannelHandlerContext) {
        if deadline != nil { return }
        let channel = context.channel
        deadline = context.eventLoop.assumeIsolated().scheduleTask(in: limit) { [weak self] in
            let delay = self?.exchange.delay.map { ": \($0)" } ?? ""
            self?.fail(MemberRefusal("authentication timed out\(delay)"), channel)
        }
        if let opening = exchange.opening { send(opening, on: channel) }
        advance(context, isEnd: false)
        context.read()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard finished != nil else { return }
        var more = unwrapInboundIn(data)
        bytes.writeBuffer(&more)
        guard bytes.readableBytes <= Self.maximumBytes else {
            return fail(MemberRefusal("it sent too much during authentication"), context.channel)
        }
        advance(context, isEnd: false)
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        if finished != nil, !isWaiting { context.read() }
        context.fireChannelReadComplete()
    }

    func channelInactive(context: ChannelHandlerContext) {
        advance(context, isEnd: true)
        fail(MemberRefusal("it disconnected before authenticating"), context.channel)
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        fail(MemberRefusal(plainText(of: error)), context.channel)
    }

    private func advance(_ context: ChannelHandlerContext, isEnd: Bool) {
        guard finished != nil, !isWaiting else { return }
        do throws(MemberRefusal) {
            let step = try exchange.take(&bytes, isEnd: isEnd)
            if let later = step.later { return wait(for: later, context) }
            if let answer = step.answer { send(answer, on: context.channel) }
            if step.isOver { end(context) }
        } catch {
            fail(error, context.channel)
        }
    }

    private func wait(
        for later: EventLoopFuture<MemberExchangeStep>, _ context: ChannelHandlerContext
    ) {
        isWaiting = true
        let channel = context.channel
        later.assumeIsolated().whenComplete { [self] result in
            isWaiting = false
            guard finished != nil else { return }
            switch result {
            case .failure(let error):
                fail(error as? MemberRefusal ?? MemberRefusal(plainText(of: error)), channel)
            case .success(let step):
                if let answer = step.answer { send(answer, on: channel) }
                // Check again: a failed write closes the channel synchronously, which ends the
                // exchange.
                guard finished != nil else { return }
                guard step.isOver else { return context.read() }
                exchange.restore(&bytes)
                end(context, isWithinRead: false)
            }
        }
    }

    private func end(_ context: ChannelHandlerContext, isWithinRead: Bool = true) {
        deadline?.cancel()
        let finished = finished
        self.finished = nil
        finished?(.success(()))
        if bytes.readableBytes > 0 { context.fireChannelRead(wrapInboundOut(bytes)) }
        if !isWithinRead { context.fireChannelReadComplete() }
        guard context.channel.isActive else { return }
        context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
    }

    private func fail(_ refusal: MemberRefusal, _ channel: any Channel) {
        guard let finished else { return }
        self.finished = nil
        deadline?.cancel()
        if let answer = refusal.answer { send(answer, on: channel) }
        finished(.failure(refusal))
        channel.close(promise: nil)
    }

    private func send(_ packet: AuthenticationPacket, on channel: any Channel) {
        var bytes = ByteBuffer()
        packet.write(to: &bytes)
        channel.writeAndFlush(bytes, promise: nil)
    }
}
