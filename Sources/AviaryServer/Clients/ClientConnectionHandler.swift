import AviaryConfiguration
import AviaryCore
import AviarySockets
import AviarySystem
import AviaryTLS
import AviaryWire
package import NIOCore
import Synchronization

/// Moves bytes between one client's socket and the core. The queues, and the decisions about
/// them, are in the core's `ConnectionFlow`.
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
        /// The client has half-closed the connection, and its earlier requests are still pending.
        case draining
        /// A long answer to a four letter word is being built on another thread, or a snapshot or a
        /// stream is being sent.
        case listing
        /// The last bytes are being sent.
        case closing(byClient: Bool)
    }

    /// Where the last bytes written are.
    private enum Output {
        /// In the socket.
        case sent
        case unflushed
        /// Flushed, but perhaps still in the channel's queue.
        case flushed
    }

    private let driver: ServerDriver
    private let words: FourLetterWords
    private let buffers: ReadBuffers
    /// Whether the port accepts only plaintext.
    private let isPlain: Bool
    private var id: ConnectionID?
    /// The name in the client's verified certificate.
    private var certificate: ByteString?
    /// The SASL login before a word; nil for most connections.
    private var preamble: SASLPreamble?
    /// Nil unless the connection uses TLS.
    private var records: FrameSplitter?
    private var context: ChannelHandlerContext?
    /// The first bytes, while the state is `new`.
    private var opening = ByteBuffer()
    private var state = State.new
    /// The core's latest instructions for this socket.
    private var (next, wantsInput) = (Outbox.Next.read, true)
    let readLimit = ReadLimit()
    /// Whether NIO requested a read while the core wanted no input.
    private var hasHeldRead = false { didSet { meter?.setPaused(hasHeldRead) } }
    private var meter: SocketMeter?
    private var output = Output.sent
    /// Nil unless the connection is known to use plaintext.
    private var sender: DirectSender?
    /// Whether the core was last told that the socket is unwritable.
    private var isBlocked = false
    private var progress = SendProgress()
    /// The event loop's scheduler; set once the connection is registered with the core.
    var scheduler: TurnScheduler?
    private var account = TurnScheduler.newAccount
    private var isQueued = false
    /// Whether the core has withheld output, which the queued turn must take.
    private var hasWithheldOutput = false
    /// The watch events fired by this client's writes since it last waited for `OutputBacklog`.
    private var firedEvents = 0
    private var awaitsBacklog = false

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
        (self.context, sender) = (nil, nil)
        meter?.close()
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
        if isPlain { usePlaintext(on: context.channel, from: remote) }
        guard let id else { return close() }
        meter = SocketMeter(context.channel, driver)
        meter?.connection = id
    }

    /// Call once it is certain that the connection does not use TLS.
    func usePlaintext(on channel: any Channel, from remote: RemoteAddress) {
        driver.count { $0.addPlain(from: remote) }
        sender = DirectSender(channel)
    }

    /// Handles the result of the TLS handshake. Nothing is read until the handshake completes.
    func secured(_ result: Result<TLSPeer?, TLSFailure>, by encryption: PlaintextHandler) {
        guard let id, let context else { return }
        switch result {
        case .success(let peer):
            certificate = peer.map { ByteString($0.name) }
            records = FrameSplitter()
            progress.encryption = encryption
            encryption.socket.meter = meter
            driver.secured(id, certificate: certificate)
        case .failure(let failure):
            let remote = RemoteAddress(context.channel.remoteAddress)
            driver.countFailedHandshake()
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
        context.fireChannelInactive()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var bytes = unwrapInboundIn(data)
        defer { buffers.recycle(&bytes) }
        if records == nil { meter?.didRead(bytes.readableBytes) }
        if isClosing { return }
        if state == .new {
            opening.writeBuffer(&bytes)
            guard takeWord() == false else { return }
            (state, bytes) = (.open, exchange(&opening, with: ByteBuffer()))
        }
        if scheduler?.admits(byteCount: bytes.readableBytes, account) == true, !isQueued,
            firedEvents < OutputBacklog.eventsPerWait, output == .sent || context.channel.isWritable
        {
            takeTurn(with: &bytes)
        } else if let id {
            takeOutOfTurn {
                driver.receive(&bytes, on: id, takesTurn: false, outputLimit: $0).outbox
            }
            .map(take)
        }
    }

    private func takeTurn(with bytes: inout ByteBuffer) {
        guard let id else { return }
        let (outbox, work) = driver.receive(&bytes, on: id, backlogBytes: Self.certainBacklogBytes)
        if outbox.bytes.readableBytes > Self.certainBacklogBytes { isBlocked = true }
        scheduler?.charge(work + encryptionWork(of: outbox), to: &account)
        take(outbox)
    }

    private func takeTurn() {
        var nothing = ByteBuffer()
        takeTurn(with: &nothing)
    }

    func takeQueuedTurn() {
        isQueued = false
        let hasOutput = exchange(&hasWithheldOutput, with: false)
        if hasOutput { driver.outputBacklog.leave() }
        // A blocked connection is queued again once the client has read its replies.
        if next == .takeMore, !isClosing, !isBlocked, !waitsForWatchers() {
            takeTurn()
            flush()
        } else if hasOutput, let id {
            let outbox = driver.enter { core, _, now in core.takeOutbox(of: id, at: now) }
            // The cost of output says nothing about the next request.
            let expectedWork = account.expectedWork
            let work = TurnScheduler.copyingWork(outbox.bytes.readableBytes)
            scheduler?.charge(work + encryptionWork(of: outbox), to: &account)
            account.expectedWork = expectedWork
            send(outbox)
        }
    }

    private func encryptionWork(of outbox: Outbox) -> Int {
        guard let records else { return 0 }
        return TurnScheduler.encryptionWork(
            outbox.bytes.readableBytes, records: records.partCount(in: outbox.bytes))
    }

    /// Whether the client's requests have to wait for the events that it has fired; see `OutputBacklog`.
    private func waitsForWatchers() -> Bool {
        guard firedEvents >= OutputBacklog.eventsPerWait, !awaitsBacklog,
            let loop = context?.eventLoop
        else { return awaitsBacklog }
        let handler = NIOLoopBound(self, eventLoop: loop)
        awaitsBacklog = driver.outputBacklog.awaitRound { [weak driver] in
            driver?.execute(on: loop) { handler.value.resumeAfterWatchers() }
        }
        if !awaitsBacklog { firedEvents = 0 }
        return awaitsBacklog
    }

    private func resumeAfterWatchers() {
        (awaitsBacklog, firedEvents) = (false, 0)
        requestTurn(inputBytes: 0, outputBytes: 0)
    }

    /// Queues the connection if it has requests that may run, or withheld output.
    private func requestTurn(inputBytes: Int, outputBytes: Int) {
        if outputBytes > 0, !exchange(&hasWithheldOutput, with: true) {
            driver.outputBacklog.enter()
        }
        guard !isQueued, outputBytes > 0 || next == .takeMore && !awaitsBacklog else { return }
        isQueued = true
        if outputBytes > 0 {
            scheduler?.enqueue(self, account, outputBytes: outputBytes, isEncrypted: records != nil)
        } else {
            scheduler?.enqueue(self, account, inputBytes: inputBytes)
        }
    }

    /// Processes any remaining input before the close. Clients send closeSession and hang up
    /// without waiting for the reply.
    private func takeLastTurn() {
        if next != .read, !isClosing { takeTurn() }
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
        if isBlocked, context.channel.isWritable { reportBacklog() }
        context.fireChannelWritabilityChanged()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if let event = event as? ChannelEvent, event == .inputClosed {
            takeLastTurn()
            if !isClosing { state = .draining }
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
        case .new, .open, .draining: false
        case .listing, .closing: true
        }
    }

    /// Gets an outbox from `source` within the scheduler's limit, and charges the time slice for it.
    @inline(__always)
    func takeOutOfTurn(from source: (_ limit: Int) -> Outbox?) -> Outbox? {
        let isEncrypted = records != nil
        guard let scheduler, let outbox = source(scheduler.outputLimit(isEncrypted: isEncrypted))
        else { return nil }
        scheduler.charge(outputBytes: outbox.bytes.readableBytes, isEncrypted: isEncrypted)
        return outbox
    }

    /// Sends an outbox that any thread may have filled. Call on the event loop.
    func send(_ outbox: Outbox) {
        take(outbox)
        if isBlocked, output != .unflushed { reportBacklog() } else { flush() }
    }

    private func take(_ outbox: Outbox) {
        (next, wantsInput) = (outbox.next, outbox.wantsInput)
        readLimit.follow(outbox)
        if next != .close {
            buffers.allowsLongReads.store(outbox.allowsLongReads, ordering: .relaxed)
        }
        if outbox.firedEvents > 0 { firedEvents += outbox.firedEvents }
        if next != .read {
            requestTurn(inputBytes: outbox.inputBytes, outputBytes: outbox.withheldBytes)
        }
        guard next == .close else { return write(outbox.bytes) }
        if outbox.resets || outbox.discardsBacklog && hasBacklog(with: outbox.bytes) {
            return reset()
        }
        let lingers = outbox.isDrained ? outbox.lingers || hasBacklog(with: outbox.bytes) : nil
        write(outbox.bytes)
        close(lingers: lingers)
    }

    /// Whether so many bytes are undelivered that the client would keep receiving replies for a
    /// while.
    private func hasBacklog(with bytes: ByteBuffer) -> Bool {
        guard let channel = context?.channel else { return false }
        return !channel.isWritable
            || bytes.readableBytes + channel.unacknowledgedByteCount > Self.negligibleBacklogBytes
    }

    private static let negligibleBacklogBytes = 16 << 10
    /// More than a socket takes at once.
    private static let certainBacklogBytes = 4 << 20
    /// A larger reply goes through the channel, which is then unwritable for as long as it holds it.
    private static let maximumDirectBytes = 64 << 10

    private func write(_ bytes: ByteBuffer) {
        guard bytes.readableBytes > 0, let context, !isClosing else { return }
        progress.wrote(bytes)
        meter?.willWrite(bytes.readableBytes)
        var rest = bytes
        if sender != nil, output == .flushed, SendProgress.bufferedBytes(of: context.channel) == 0 {
            output = .sent
        }
        if output == .sent, bytes.readableBytes <= Self.maximumDirectBytes,
            let count = sender?.write(bytes)
        {
            if count == bytes.readableBytes { return }
            rest.moveReaderIndex(forwardBy: count)
        }
        output = .unflushed
        if records == nil { return context.write(wrapOutboundOut(rest), promise: nil) }
        // NIOSSL encrypts each write separately, and sends all records together at the flush.
        while let part = records?.next(from: &rest) {
            context.write(wrapOutboundOut(part), promise: nil)
        }
    }

    /// Sends what has been written, and brings the socket in line with the core's instructions.
    private func flush() {
        guard let context else { return }
        if output == .unflushed {
            output = .flushed
            context.flush()
            if isBlocked || !context.channel.isWritable { return reportBacklog() }
        }
        if state == .draining, next == .read {
            close(byClient: true)
        } else if hasHeldRead, wantsInput {
            hasHeldRead = false
            context.read()
        }
    }

    private func reportBacklog() {
        guard let id, let channel = context?.channel, channel.isActive, state != .listing else {
            return
        }
        let report = progress.measure(channel)
        isBlocked = report.unsentBytes > 0
        takeOutOfTurn { driver.report(report, of: id, outputLimit: $0) }.map(take)
        flush()
    }

    // MARK: Closing

    /// A closing connection is cut off if its client reads nothing for this long.
    private static let linger = TimeAmount.seconds(5)

    private func closeIfStalled() {
        guard let context, context.channel.isActive else { return }
        let acknowledged = progress.acknowledgedBytes(on: context.channel)
        context.eventLoop.assumeIsolated().scheduleTask(in: Self.linger) { [weak self] in
            guard let self, let context = self.context else { return }
            if progress.acknowledgedBytes(on: context.channel) == acknowledged {
                context.close(promise: nil)
            } else {
                closeIfStalled()
            }
        }
    }

    /// Closes the connection once all written bytes are sent, or the client has stopped reading.
    ///
    /// - Parameter lingers: in a drain, whether to wait until the client hangs up.
    private func close(
        after farewell: ByteBuffer = ByteBuffer(), byClient: Bool = false, lingers: Bool? = nil
    ) {
        if isClosing { return }
        state = .closing(byClient: byClient)
        guard let context else { return }
        output = .flushed
        if hasHeldRead { context.read() }
        hasHeldRead = false
        let channel = context.channel
        progress.wrote(farewell)
        meter?.willWrite(farewell.readableBytes)
        // This may complete synchronously, and close the connection.
        channel.writeAndFlush(farewell).whenComplete { _ in
            if let lingers { return LingeringClose.begin(on: channel, waits: lingers) }
            // Disable half-closure. Otherwise TLS would keep waiting for close_notify from a client
            // that has disconnected without sending it.
            try? channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: false)
            channel.close(promise: nil)
        }
        if !channel.isWritable { reportBacklog() }
        closeIfStalled()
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
        guard let word = opening.getString(at: opening.readerIndex, length: 4), let context else {
            return nil
        }
        if word == SASLWord.word {
            guard let token = SASLWord.takeToken(from: &opening, headBytes: 4) else { return nil }
            preamble = preamble ?? SASLPreamble(on: context.channel, words.monitor)
            // The client has to wait for the reply to each token.
            if opening.readableBytes > 0 { close() } else { preamble?.take(token) }
            return nil
        }
        if let preamble, preamble.identities == nil || OwnWord(rawValue: word) == nil {
            close()
            return true
        }
        if let own = OwnWord(rawValue: word) {
            guard var request = WordRequest(own, opening, on: context.channel) else { return nil }
            (request.certificate, request.saslIdentities) = (
                certificate, preamble?.identities ?? []
            )
            answer(request, context)
            return true
        }
        let mask = opening.getInteger(at: opening.readerIndex + 4, as: Int64.self)
        if word == "stmk" && mask == nil && words.allows(word) { return nil }
        guard FourLetterWords.isWord(word) else { return false }
        answer(word, mask: mask, context)
        return true
    }

    private func answer(_ request: WordRequest, _ context: ChannelHandlerContext) {
        if let id { driver.enter { core, _, _ in core.countWord(on: id) } }
        switch request.word {
        case .load: words.load(request, then: awaitAnswer(context))
        case .diagnosis: words.diagnose(request, then: awaitAnswer(context))
        case .members: words.members(request, then: awaitAnswer(context))
        case .rootACL: words.rootACL(request, then: awaitAnswer(context))
        case .shed: words.shed(request, then: awaitAnswer(context))
        case .reload: words.reload(request, then: awaitAnswer(context))
        case .feed:
            detach(context)
            FeedWord.start(request, context, words.monitor)
        case .snapshot:
            guard let refusal = SnapshotSender.start(request, words.monitor) else {
                return detach(context)
            }
            close(after: ByteBuffer(string: refusal))
        }
    }

    private func answer(_ word: String, mask: Int64?, _ context: ChannelHandlerContext) {
        if let id { driver.enter { core, _, _ in core.countWord(on: id) } }
        let port = context.channel.localAddress?.port ?? 0
        guard words.isList(word) else {
            return close(
                after: ByteBuffer(string: words.answer(to: word, mask: mask, port: port) ?? ""))
        }
        words.list(word, port: port, for: context.channel, then: awaitAnswer(context))
    }

    /// - Returns: a function that sends the answer and closes the connection. Call it on the event loop.
    private func awaitAnswer(_ context: ChannelHandlerContext) -> @Sendable (ByteBuffer) -> Void {
        state = .listing
        let handler = NIOLoopBound(self, eventLoop: context.eventLoop)
        return { answer in
            guard handler.value.state == .listing else { return }
            handler.value.state = .open
            handler.value.close(after: answer)
        }
    }

    /// Takes the connection away from the core, which closes connections that have no session and
    /// would cut a long transfer short.
    private func detach(_ context: ChannelHandlerContext) {
        state = .listing
        guard let id = id.take() else { return }
        if let meter = meter.take() {
            progress.encryption?.socket.meter = nil
            do {
                try context.pipeline.syncOperations.addHandler(meter, position: .first)
            } catch {
                meter.close()
            }
        }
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
