import AviaryCore
import AviarySockets
import AviarySystem
import AviaryTLS
import AviaryWire
package import NIOCore

/// Moves bytes between one client's socket and the core, which interprets them.
final class ClientConnectionHandler: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = Never
    typealias OutboundIn = Never
    typealias OutboundOut = ByteBuffer

    private enum State: Equatable {
        /// Waiting for the first four bytes, which identify a frame or a four letter word.
        case new
        /// Serving requests, until the core, the client or an error ends the connection.
        case open
        /// A long answer to a four letter word is being built on another thread, or a snapshot is
        /// being sent.
        case listing
        /// The last bytes are being sent.
        case closing(byClient: Bool)
    }

    private let driver: ServerDriver
    private let words: FourLetterWords
    private let buffers: ReadBuffers
    /// Whether the port accepts only plaintext.
    private let isPlain: Bool
    private var id: ConnectionID?
    /// The name in the client's verified certificate.
    private var certificate: ByteString?
    /// Nil unless the connection uses TLS.
    private var records: FrameSplitter?
    private var context: ChannelHandlerContext?
    /// Received bytes that the core has not consumed yet.
    private var pending = ByteBuffer()
    /// Whether some pending bytes arrived while the connection was unwritable, and have not been
    /// passed to the core.
    private var hasUnseenInput = false
    /// Whether bytes have arrived since the last call into the core for this connection.
    private var hasNewInput = false
    /// How many bytes of input may be buffered while the core consumes none; nil once the core
    /// ignores this connection's input.
    private var readAheadLimit: Int? = BacklogReport.ownInputBytes
    /// Whether to keep reading the socket while the core has paused the connection, so that the
    /// client's pings are noticed.
    private var readsAhead = false
    /// Whether the core counts any of this connection's buffers against its budget.
    private var isCharged = false
    private var progress = SendProgress()
    /// When the client was last seen to read, in monotonic milliseconds.
    private var progressAt: Int64 = 0
    private var probe: Scheduled<Void>?
    /// Whether the client has half-closed the connection while its earlier requests are still
    /// pending.
    private var isInputClosed = false
    private var state = State.new
    /// Whether NIO requested a read while reading was paused.
    private var hasHeldRead = false
    private var needsFlush = false
    /// The core's latest instruction for this socket.
    private var next = Outbox.Next.read
    /// The event loop's scheduler; set once the connection is registered with the core.
    var scheduler: TurnScheduler?
    private var account = TurnScheduler.newAccount
    private var isQueued = false
    /// A connection that is waiting for its turn is still read until this many bytes are pending,
    /// because pausing reads costs two system calls.
    private static let maximumQueuedBytes = 64 << 10

    init(driver: ServerDriver, words: FourLetterWords, buffers: ReadBuffers, isPlain: Bool) {
        self.driver = driver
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
        // The channel caches the address on accept; the context would make another system call.
        let remote = RemoteAddress(context.channel.remoteAddress)
        id = driver.connect(self, from: remote, on: context.eventLoop)
        if isPlain { driver.count { $0.addPlain(from: remote) } }
        if id == nil { close() }
    }

    /// Handles the result of the TLS handshake. Nothing is read until the handshake completes.
    func secured(_ result: Result<TLSPeer?, TLSFailure>) {
        guard let id, let context else { return }
        switch result {
        case .success(let peer):
            certificate = peer.map { ByteString($0.name) }
            records = FrameSplitter()
            driver.secured(id, certificate: certificate)
        case .failure(let failure):
            let remote = RemoteAddress(context.channel.remoteAddress)
            if failure.isRefusal { driver.countRefusedCredential() }
            driver.report("TLS handshake", of: remote, "\(remote.host) \(failure)")
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        takeLastTurn()
        if let id {
            driver.disconnect(
                id, byClient: state != .closing(byClient: false), on: context.eventLoop)
        }
        id = nil
        probe?.cancel()
        context.fireChannelInactive()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var bytes = unwrapInboundIn(data)
        if isClosing || readAheadLimit == nil { return }
        hasNewInput = true
        if pending.readableBytes == 0 {
            pending = bytes
        } else {
            if pending.readerIndex >= pending.readableBytes { pending.discardReadBytes() }
            pending.writeBuffer(&bytes)
            buffers.recycle(&bytes)
        }
        if state == .new {
            guard takeWord() == false else { return }
            state = .open
        }
        if !isWritable || readsAhead {
            keepForLater()
        } else if !isQueued, scheduler?.hasBudget == true {
            takeTurn()
        } else {
            buffers.recycle(&pending)
            enqueue()
        }
    }

    /// Buffers requests until the client has read its replies. The requests still renew its
    /// session.
    private func keepForLater() {
        buffers.recycle(&pending)
        hasUnseenInput = true
        if next == .read { next = .takeMore }
    }

    /// Passes pending bytes to the core. Unconsumed frames wait for another turn, and for the
    /// client to read the replies.
    private func takeTurn() {
        guard let id else { return }
        hasUnseenInput = false
        // While reading is paused (`hasHeldRead`), the server cannot see the client's pings. Report
        // new input in that case too, so that the session does not expire.
        let (outbox, work) = driver.receive(
            &pending, on: id, hasNewInput: hasNewInput || hasHeldRead)
        hasNewInput = false
        scheduler?.charge(work, to: &account)
        take(outbox)
        buffers.recycle(&pending)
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
        // An unwritable connection is queued again once the client has read its replies.
        if next == .takeMore, !isWritable { return }
        takeTurn()
        flush()
        readIfHeld(context)
    }

    /// Processes any remaining input before the close. Clients send closeSession and hang up
    /// without waiting for the reply.
    private func takeLastTurn() {
        if isQueued || hasUnseenInput, !isClosing { takeTurn() }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        flush()
        context.fireChannelReadComplete()
    }

    /// A closing connection is still read, because TLS waits for the client's close_notify.
    func read(context: ChannelHandlerContext) {
        if isClosing || wantsInput {
            context.read()
        } else {
            hasHeldRead = true
        }
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if isWritable, let id { send(driver.takeOutbox(of: id)) }
        context.fireChannelWritabilityChanged()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if let event = event as? ChannelEvent, event == .inputClosed {
            takeLastTurn()
            if next == .takeMore { isInputClosed = true } else { close(byClient: true) }
            flush()
        }
        context.fireUserInboundEventTriggered(event)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }

    // MARK: Sending

    private var isClosing: Bool {
        switch state {
        case .new, .open: false
        case .listing, .closing: true
        }
    }

    /// Whether the client is keeping up with its replies.
    var isWritable: Bool { !isClosing && context?.channel.isWritable == true }

    /// Sends an outbox that any thread may have filled. Call on the event loop.
    func send(_ outbox: Outbox) {
        take(outbox)
        guard let context else { return }
        if next == .takeMore, isWritable { enqueue() }
        flush()
        readIfHeld(context)
    }

    private var wantsInput: Bool {
        guard isWritable, !readsAhead else { return pending.readableBytes < readAheadLimit ?? .max }
        return next == .read
            && !(isQueued && pending.readableBytes >= Self.maximumQueuedBytes)
    }

    private func readIfHeld(_ context: ChannelHandlerContext) {
        if isInputClosed {
            if next == .read { close(byClient: true) }
        } else if hasHeldRead && wantsInput {
            hasHeldRead = false
            context.read()
        }
    }

    private func take(_ outbox: Outbox) {
        next = outbox.next == .read && hasUnseenInput ? .takeMore : outbox.next
        readsAhead = outbox.readsAhead
        guard next == .close else { return write(outbox.bytes) }
        if outbox.discardsBacklog, hasBacklog(with: outbox.bytes) { return reset() }
        write(outbox.bytes)
        close()
    }

    /// Whether so many bytes are undelivered that the client would keep receiving replies for a
    /// while.
    private func hasBacklog(with bytes: ByteBuffer) -> Bool {
        guard let channel = context?.channel else { return false }
        return !channel.isWritable
            || bytes.readableBytes + channel.unacknowledgedByteCount > Self.negligibleBacklogBytes
    }

    private static let negligibleBacklogBytes = 16 << 10

    private func write(_ bytes: ByteBuffer) {
        guard bytes.readableBytes > 0, let context, !isClosing else { return }
        progress.wrote(bytes)
        needsFlush = true
        if records == nil { return context.write(wrapOutboundOut(bytes), promise: nil) }
        // NIOSSL encrypts each write separately, and sends all records together at the flush.
        var rest = bytes
        while let part = records?.next(from: &rest) {
            context.write(wrapOutboundOut(part), promise: nil)
        }
    }

    private func flush() {
        if needsFlush {
            needsFlush = false
            context?.flush()
        }
        if isCharged || readsAhead || !isWritable { reportBacklog() }
    }

    // MARK: Backlogs

    private static let probeInterval = TimeAmount.milliseconds(500)
    /// A closing connection is cut off once its client has read nothing for this long.
    private static let lingerMilliseconds: Int64 = 5000

    /// Reports the backlog again, and resumes reading if the memory budget now allows it. Call on
    /// the event loop.
    func refresh() {
        reportBacklog()
        if let context { readIfHeld(context) }
    }

    /// Reports this connection's buffer sizes to the core. The report is repeated while the client
    /// is reading its backlog, so that the core can detect when the client stops reading.
    private func reportBacklog() {
        guard let context, context.channel.isActive, state != .listing else { return }
        var report = progress.measure(context.channel)
        if isWritable { report.unsentBytes = 0 }
        report.inputBytes = pending.readableBytes
        report.hasNewInput = exchange(&hasNewInput, with: false)
        isCharged = report.unsentBytes > 0 || report.inputBytes > BacklogReport.ownInputBytes
        let wasEnding = isClosing || readAheadLimit == nil
        if let id { readAheadLimit = driver.report(report, of: id) }
        if readAheadLimit == nil { pending = ByteBuffer() }
        let now = Clock.now.monotonicMilliseconds
        if report.hasProgressed || !wasEnding { progressAt = now }
        let isEnding = isClosing || (readAheadLimit == nil && !isWritable)
        if isEnding, now - progressAt >= Self.lingerMilliseconds {
            if !isClosing { state = .closing(byClient: false) }
            return context.close(promise: nil)
        }
        guard probe == nil, isEnding || (report.hasProgressed && !isWritable) else { return }
        probe = context.eventLoop.assumeIsolated().scheduleTask(in: Self.probeInterval) {
            self.probe = nil
            self.refresh()
        }
    }

    // MARK: Closing

    /// Closes the connection once all written bytes are sent, or the client has stopped reading.
    private func close(after farewell: ByteBuffer = ByteBuffer(), byClient: Bool = false) {
        if isClosing { return }
        state = .closing(byClient: byClient)
        guard let context else { return }
        needsFlush = false
        if hasHeldRead { context.read() }
        hasHeldRead = false
        let channel = context.channel
        progress.wrote(farewell)
        progressAt = Clock.now.monotonicMilliseconds
        // This may complete synchronously, and close the connection.
        channel.writeAndFlush(farewell).whenComplete { _ in
            // Disable half-closure. Otherwise TLS would keep waiting for close_notify from a client
            // that has disconnected without sending it.
            try? channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: false)
            channel.close(promise: nil)
        }
        reportBacklog()
    }

    /// Resets the connection, as a failing machine would. Unsent bytes are lost. Call on the event
    /// loop.
    func reset() {
        guard let channel = context?.channel else { return }
        if !isClosing || state == .listing { state = .closing(byClient: false) }
        channel.closeWithReset()
    }

    // MARK: Four letter words

    /// - Returns: whether the connection sent a four letter word; nil if more bytes are needed.
    private func takeWord() -> Bool? {
        guard let word = pending.getString(at: pending.readerIndex, length: 4) else { return nil }
        if word == SnapshotSender.word {
            sendSnapshot()
            return true
        }
        if word == LocalDiagnosis.prefix, let context {
            guard let inner = pending.getString(at: pending.readerIndex + 4, length: 4) else {
                return nil
            }
            answer(
                inner, mask: nil, with: LocalDiagnosis.words(for: context.channel, words), context)
            return true
        }
        let mask = pending.getInteger(at: pending.readerIndex + 4, as: Int64.self)
        if word == "stmk" && mask == nil && words.allows(word) { return nil }
        guard FourLetterWords.isWord(word), let context else { return false }
        answer(word, mask: mask, with: words, context)
        return true
    }

    private func answer(
        _ word: String, mask: Int64?, with words: FourLetterWords, _ context: ChannelHandlerContext
    ) {
        if let id { driver.enter { core, _, _ in core.countWord(on: id) } }
        let port = context.channel.localAddress?.port ?? 0
        guard words.isList(word) else {
            return close(
                after: ByteBuffer(string: words.answer(to: word, mask: mask, port: port) ?? ""))
        }
        state = .listing
        let handler = NIOLoopBound(self, eventLoop: context.eventLoop)
        words.list(word, port: port, for: context.channel) { answer in
            guard handler.value.state == .listing else { return }
            handler.value.state = .open
            handler.value.close(after: answer)
        }
    }

    private func sendSnapshot() {
        guard let context, let id else { return }
        if let refusal = SnapshotSender.start(on: context.channel, certificate: certificate, words)
        {
            return close(after: ByteBuffer(string: refusal))
        }
        // Detach the connection from the core, which closes connections that have no session and
        // would cut a large transfer short.
        state = .listing
        guard self.id.take() != nil else { return }
        driver.disconnect(id, byClient: false, on: context.eventLoop)
    }
}

extension RemoteAddress {
    /// A Unix socket client is treated as localhost.
    package init(_ address: SocketAddress?) {
        if case .unixDomainSocket = address {
            self.init(ipAddress: "127.0.0.1", port: 0)
            return
        }
        self.init(ipAddress: address?.ipAddress ?? "", port: address?.port ?? 0)
    }
}
