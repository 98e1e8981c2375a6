import AviaryConfiguration
import AviaryLoad
import AviarySystem
import AviaryWire
import Logging
import NIOCore
import Zab

/// One election connection, which receives and sends votes.
final class ElectionLink: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let links: ElectionLinks
    private let channel: any Channel
    /// The peer's description, for log messages.
    private(set) var remote: String
    /// The peer's server id; nil until the peer has sent it and been accepted.
    var server: ServerID?
    let admits: MemberSecurity.Admission
    private var received = ElectionBuffer()
    private(set) var isOver = false
    /// Whether the write of the last message is still in progress.
    private(set) var isWriting = false
    /// Whether the peer has sent a status request. If so, it gets the reply, and further input is
    /// ignored.
    private var isReplying = false
    private var deadline: Scheduled<Void>?

    /// - Parameters:
    ///   - server: the peer's id, if this side made the connection.
    ///   - admits: whether the peer may use the id that it claims.
    init(
        _ links: ElectionLinks, _ channel: any Channel, server: ServerID? = nil,
        admits: @escaping MemberSecurity.Admission = { _ in true }
    ) {
        self.links = links
        self.admits = admits
        self.channel = channel
        remote = channel.remote
        self.server = server
    }

    /// - Parameter timeout: how long the other side may take to send its id.
    func start(handshakeTimeout timeout: TimeAmount? = nil) throws {
        try channel.pipeline.syncOperations.addHandler(self)
        if let timeout {
            deadline = channel.eventLoop.assumeIsolated().scheduleTask(in: timeout) { [weak self] in
                self?.fail("timed out waiting for its server id")
            }
        }
        do {
            try channel.syncOptions?.setOption(.autoRead, value: true)
        } catch ChannelError.ioOnClosedChannel {
            // The peer has already closed the connection. This is normal for a server with a
            // smaller id, which connects only to ask this server to connect back.
        }
    }

    /// Writes and flushes one message. The next may be written only after this write completes.
    func write(_ bytes: ByteBuffer) {
        precondition(!isWriting, "one message is sent at a time")
        isWriting = true
        channel.writeAndFlush(bytes).assumeIsolated().whenComplete { result in
            self.isWriting = false
            if case .success = result, !self.isOver { self.links.hasSent(self) }
        }
    }

    /// Closes the link without reporting an event.
    func discard() {
        if isOver { return }
        isOver = true
        deadline?.cancel()
        channel.close(promise: nil)
    }

    func channelActive(context: ChannelHandlerContext) {
        remote = channel.remote
        context.fireChannelActive()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if isOver || isReplying { return }
        received.append(unwrapInboundIn(data))
        var votes: [PeerLinks.Event] = []
        var failure: WireError?
        do throws(WireError) {
            guard try isIntroduced(), let server else { return }
            try takeFrames(from: server, into: &votes)
        } catch {
            failure = error
        }
        received.tidy()
        links.events.deliver(votes)
        guard let failure else { return }
        let isSASL = failure == .lengthOutOfBounds(AuthenticationPacket.apparentLength)
        fail(
            isSASL
                ? MemberSecurity.unexpectedSASL
                : "malformed message (\(failure.words))")
    }

    func channelInactive(context: ChannelHandlerContext) {
        end()
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }

    // MARK: Reading

    /// Reads the initial message. False if the link is closed, or more bytes are needed.
    private func isIntroduced() throws(WireError) -> Bool {
        if server != nil { return true }
        if received.beginsStatusRequest {
            if let request = received.takeStatusRequest() { reply(to: request) }
            return false
        }
        guard let message = try received.takeInitialMessage() else { return false }
        deadline?.cancel()
        deadline = nil
        links.introduced(self, message)
        return !isOver
    }

    /// Answers a status request. The link still counts as unidentified, so the limits on the number
    /// and lifetime of unidentified links apply.
    private func reply(to request: StatusRequest) {
        isReplying = true
        guard admits(request.server), let words = links.words else {
            return channel.close(promise: nil)
        }
        if let seconds = request.loadSeconds {
            return words.monitor.sendLoad(
                seconds: seconds, toMember: channel, isWhitelisted: words.allows(LoadQuery.word))
        }

        // The whitelist keeps digests from clients. A member has the tree itself, and needs them to compare.
        let isMember = words.monitor.settings.encryption.verifiesMembers
        words.monitor.ownStatus(on: channel.eventLoop).flatMap { [channel] answers in
            var allowed = answers.filter { words.allows($0.key) || isMember && $0.key == "hash" }
            if words.allows("cons") { allowed[MemberStatus.timeKey] = "\(Clock.wallMilliseconds)" }
            return channel.writeAndFlush(StatusRequest.reply(allowed))
        }.whenComplete { [channel] _ in channel.close(promise: nil) }
    }

    private func takeFrames(
        from server: ServerID, into votes: inout [PeerLinks.Event]
    ) throws(WireError) {
        while let frame = try received.takeFrame() {
            switch frame {
            case .vote(let vote): votes.append(.quorum(.vote(vote, from: server)))
            // The link stays open, because the member would reconnect for each vote.
            case .unreadable(.outdatedMember): links.logger.refuseOutdated(server)
            case .unreadable(let error):
                links.logger.debug(
                    "malformed vote",
                    metadata: ["peer": "\(server)", "error": "\(error.words)"])
            }
        }
    }

    private func fail(_ reason: String) {
        if isOver { return }
        links.warn(
            "closing an election connection", about: self, metadata: ["reason": "\(reason)"])
        channel.close(promise: nil)
        end()
    }

    private func end() {
        deadline?.cancel()
        if isOver { return }
        isOver = true
        links.lost(self)
    }
}
