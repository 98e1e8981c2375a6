import AviaryCore
import AviarySockets
import AviaryTLS
import AviaryWire
package import NIOCore

/// One client's socket: bytes in, bytes out. What they mean is the core's to say.
final class ClientConnectionHandler: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = Never
    typealias OutboundIn = Never
    typealias OutboundOut = ByteBuffer

    private enum State: Equatable {
        /// Left when the first four bytes show a frame or a four letter word.
        case new
        /// Left when the core, the client or an error ends the connection.
        case open
        /// The last bytes are being sent.
        case closing(byClient: Bool)
    }

    private let host: Host
    private let words: FourLetterWords
    private let buffers: ReadBuffers
    /// The port knows no TLS.
    private let isPlain: Bool
    private var id: ConnectionID?
    /// The name in the client's verified certificate.
    private var certificate: ByteString?
    private var context: ChannelHandlerContext?
    /// What has come and is not a whole frame yet.
    private var pending = ByteBuffer()
    private var state = State.new
    /// A read was asked for when none was to be made.
    private var hasHeldRead = false
    private var needsFlush = false
    /// What the core said last.
    private var next = ServerCore.Outbox.Next.read
    /// That of its event loop, once the core knows the connection.
    var scheduler: TurnScheduler?
    private var account = TurnScheduler.Account()
    private var isQueued = false
    /// A queued connection is still read until it has this many bytes pending: pausing costs two system calls.
    private static let maximumQueuedBytes = 64 << 10

    init(host: Host, words: FourLetterWords, buffers: ReadBuffers, isPlain: Bool) {
        self.host = host
        self.words = words
        self.buffers = buffers
        self.isPlain = isPlain
    }

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        if context.channel.isActive { connected(context) }
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        self.context = nil
    }

    func channelActive(context: ChannelHandlerContext) {
        connected(context)
        context.fireChannelActive()
    }

    private func connected(_ context: ChannelHandlerContext) {
        if id != nil { return }
        // The channel's is the one it asked for as it came; the context asks the system again.
        let remote = RemoteAddress(context.channel.remoteAddress)
        id = host.connect(self, from: remote, on: context.eventLoop)
        if isPlain { host.count { $0.addPlain(from: remote) } }
        if id == nil { close() }
    }

    /// What came of the TLS handshake, before which nothing is read.
    func secured(_ result: Result<TLSPeer?, TLSFailure>) {
        guard let id, let context else { return }
        switch result {
        case .success(let peer):
            certificate = peer.map { ByteString($0.name) }
            host.secured(id, certificate: certificate)
        case .failure(let failure):
            let remote = RemoteAddress(context.channel.remoteAddress)
            if failure.isRefusal { host.countRefusedCredential() }
            host.report("TLS handshake", of: remote, "\(remote.host) \(failure)")
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        takeLastTurn()
        if let id {
            host.disconnect(id, byClient: state != .closing(byClient: false), on: context.eventLoop)
        }
        id = nil
        closeLimit?.cancel()
        context.fireChannelInactive()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var bytes = unwrapInboundIn(data)
        if isClosing { return }
        if pending.readableBytes == 0 {
            pending = bytes
        } else {
            pending.discardReadBytes()
            pending.writeBuffer(&bytes)
            buffers.giveBack(&bytes)
        }
        if state == .new {
            guard takeWord() == false else { return }
            state = .open
        }
        if !isQueued, scheduler?.hasRoom == true {
            takeTurn()
        } else {
            buffers.giveBack(&pending)
            enqueue()
        }
    }

    /// Hands the core what is pending. What it leaves waits for another turn, and for the client to take the replies.
    private func takeTurn() {
        guard let id else { return }
        let (outbox, work) = host.receive(&pending, on: id)
        scheduler?.charge(work, to: &account)
        take(outbox)
        buffers.giveBack(&pending)
        if next == .takeMore, isWritable { enqueue() }
    }

    private func enqueue() {
        guard !isQueued, let context else { return }
        isQueued = true
        scheduler?.enqueue(self, account, on: context.eventLoop)
    }

    func takeQueuedTurn() {
        isQueued = false
        guard let context, !isClosing else { return }
        // Otherwise it is queued again when the client has taken its replies.
        if next == .takeMore, !isWritable { return }
        takeTurn()
        flush()
        readIfHeld(context)
    }

    /// Clients send closeSession and hang up without waiting for the reply.
    private func takeLastTurn() {
        if isQueued, !isClosing { takeTurn() }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        flush()
        context.fireChannelReadComplete()
    }

    /// A client that does not read its replies is not read from either. While a connection ends, TLS waits for what the
    /// client says last.
    func read(context: ChannelHandlerContext) {
        if isClosing || wantsInput {
            context.read()
        } else {
            hasHeldRead = true
        }
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if isWritable, let id { send(host.takeOutbox(of: id)) }
        context.fireChannelWritabilityChanged()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if let event = event as? ChannelEvent, event == .inputClosed {
            takeLastTurn()
            close(byClient: true)
        }
        context.fireUserInboundEventTriggered(event)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }

    // MARK: Sending

    private var isClosing: Bool { if case .closing = state { true } else { false } }

    /// Whether the client takes what it is sent.
    var isWritable: Bool { !isClosing && context?.channel.isWritable == true }

    /// On the loop: what the core has for this client, from whichever thread.
    func send(_ outbox: ServerCore.Outbox) {
        take(outbox)
        guard let context else { return }
        if next == .takeMore, isWritable { enqueue() }
        flush()
        readIfHeld(context)
    }

    private var wantsInput: Bool {
        next == .read && isWritable
            && !(isQueued && pending.readableBytes >= Self.maximumQueuedBytes)
    }

    private func readIfHeld(_ context: ChannelHandlerContext) {
        if hasHeldRead && wantsInput {
            hasHeldRead = false
            context.read()
        }
    }

    private func take(_ outbox: ServerCore.Outbox) {
        next = outbox.next
        if next == .close { close(after: outbox.bytes) } else { write(outbox.bytes) }
    }

    private func write(_ bytes: ByteBuffer) {
        guard bytes.readableBytes > 0, let context, !isClosing else { return }
        context.write(wrapOutboundOut(bytes), promise: nil)
        needsFlush = true
    }

    private func flush() {
        guard needsFlush else { return }
        needsFlush = false
        context?.flush()
    }

    /// After everything that was written is sent, or the client has had time enough to take it.
    private func close(after farewell: ByteBuffer = ByteBuffer(), byClient: Bool = false) {
        if isClosing { return }
        state = .closing(byClient: byClient)
        guard let context else { return }
        needsFlush = false
        if hasHeldRead { context.read() }
        hasHeldRead = false
        let channel = context.channel
        // This may end at once, and the connection with it.
        channel.writeAndFlush(farewell).whenComplete { _ in
            // Otherwise TLS keeps waiting for the close_notify of a client that has hung up without one.
            try? channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: false)
            channel.close(promise: nil)
        }
        guard channel.isActive else { return }
        closeLimit = context.eventLoop.scheduleTask(in: Self.longestClose) {
            channel.close(promise: nil)
        }
    }

    /// On the loop: ends the connection without a farewell, as a machine that fails does. What was
    /// written and not sent is lost.
    func reset() {
        guard let channel = context?.channel else { return }
        if !isClosing { state = .closing(byClient: false) }
        channel.closeWithReset()
    }

    private var closeLimit: Scheduled<Void>?
    private static let longestClose = TimeAmount.seconds(5)

    /// - Returns: whether the connection was one for a four letter word; nil if that cannot be told
    ///   yet.
    private func takeWord() -> Bool? {
        guard let word = pending.getString(at: pending.readerIndex, length: 4) else { return nil }
        if word == SnapshotSender.word {
            sendSnapshot()
            return true
        }
        let mask = pending.getInteger(at: pending.readerIndex + 4, as: Int64.self)
        if word == "stmk" && mask == nil && words.allows(word) { return nil }
        guard
            let answer = words.answer(
                to: word, mask: mask, port: context?.channel.localAddress?.port ?? 0,
                id)
        else { return false }
        close(after: ByteBuffer(string: answer))
        return true
    }

    private func sendSnapshot() {
        guard let context, let id else { return }
        if let refusal = SnapshotSender.start(on: context.channel, certificate: certificate, words)
        {
            return close(after: ByteBuffer(string: refusal))
        }
        // The core would close a connection without a session before a large transfer ends.
        state = .closing(byClient: false)
        guard self.id.take() != nil else { return }
        host.disconnect(id, byClient: false, on: context.eventLoop)
    }
}

extension RemoteAddress {
    /// Who comes over a Unix socket is on this machine.
    package init(_ address: SocketAddress?) {
        if case .unixDomainSocket = address {
            self.init(ipAddress: "127.0.0.1", port: 0)
            return
        }
        self.init(ipAddress: address?.ipAddress ?? "", port: address?.port ?? 0)
    }
}
