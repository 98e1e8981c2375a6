import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
package import AviaryWire
import Logging
import NIOCore
import Zab

/// The traffic between this server and a learner since it connected.
package struct LearnerTraffic: Sendable {
    package let learner: ServerID
    package let remote: String
    /// When the learner connected, in milliseconds since 1970.
    package let since: Int64
    /// This field and the next three are message counts.
    package let received: Int
    package let requests: Int
    package let sent: Int
    package let queued: Int
    package let queuedByteCount: Int
}

/// One connection of a learner to this server's quorum port.
final class LearnerLink: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    let id: LinkID
    private let links: LearnerLinks
    private let channel: any Channel
    /// The peer's address, for log messages.
    private var remote = "unknown"
    private let writer: LinkWriter
    private let maximumQueuedBytes: Int
    private let admits: MemberSecurity.Admission
    private var packets = PacketBuffer()
    private let decoder: QuorumPacketDecoder
    /// The server id that the learner claims.
    private var server: ServerID?
    /// Whether the learner has sent a packet.
    private var isIntroduced = false
    private var isOver = false
    private var deadline: Scheduled<Void>?
    /// Whether this link is on the list of links to flush.
    var isTouched = false
    var logCursor = CatchUpCursor()
    /// All received messages, and those that count as requests, such as pings and forwarded writes.
    private var received = (all: 0, requests: 0)
    /// When the learner connected, in milliseconds since 1970.
    private let since = Clock.wallMilliseconds

    /// Decodes the first packet. Its limit bounds the memory that an unidentified connection can
    /// use.
    private static let introduction = QuorumPacketDecoder(maximumLength: 4096)

    /// - Parameter admits: whether the peer may use the id that it claims.
    init(
        _ links: LearnerLinks, _ channel: any Channel, id: LinkID, _ settings: PeerLinkSettings,
        _ admits: @escaping MemberSecurity.Admission
    ) {
        self.links = links
        self.admits = admits
        self.channel = channel
        self.id = id
        remote = channel.remote
        writer = LinkWriter(channel)
        writer.progressed = { links.events.report(.quorum(.learnerProgressed(id))) }
        writer.drained = { links.events.report(.quorum(.learnerDrained(id))) }
        maximumQueuedBytes = settings.maximumQueuedBytes
        decoder = QuorumPacketDecoder(maximumLength: settings.maximumPacketLength)
    }

    /// The link's traffic statistics; nil until the learner has sent its id.
    var traffic: LearnerTraffic? {
        guard let server, isIntroduced else { return nil }
        return LearnerTraffic(
            learner: server, remote: remote, since: since, received: received.all,
            requests: received.requests,
            sent: writer.queue.messages.all - writer.queue.messages.queued,
            queued: writer.queue.messages.queued, queuedByteCount: writer.queue.byteCount)
    }

    func park(for limit: TimeAmount) {
        setDeadline(limit, "this server is not the leader")
    }

    /// Starts reading from the learner.
    func welcome(for limit: TimeAmount) {
        setDeadline(limit, "handshake timed out")
        do {
            try channel.syncOptions?.setOption(.autoRead, value: true)
        } catch {
            fail(plainText(of: error))
        }
        if packets.bytes.readableBytes == 0 { return }
        // Deferred, because no event may be delivered while effects are being executed.
        channel.eventLoop.assumeIsolated().execute { self.take(ByteBuffer()) }
    }

    // MARK: Sending

    /// Queues messages for the next `flush`.
    func queue(of count: Int = 1, _ write: (inout ByteBuffer) -> Void) {
        writer.queue.append(of: count, write)
        checkQueue()
    }

    /// Queues encoded messages, whose bytes may be shared with other links.
    ///
    /// - Parameter count: the number of messages in `bytes`.
    func queue(_ bytes: ByteBuffer, of count: Int) {
        writer.queue.append(bytes, of: count)
        checkQueue()
    }

    private func checkQueue() {
        if writer.queue.byteCount > maximumQueuedBytes {
            fail("it is not reading; the send queue is full")
        }
    }

    func queue(_ snapshot: TreeSnapshot) {
        writer.queue.append(snapshot)
    }

    func awaitDrain() {
        logCursor.isStreaming = true
        writer.queue.appendMark()
    }

    func flush() {
        isTouched = false
        if !isOver { writer.flush() }
    }

    /// Closes the link without reporting an event.
    func discard() {
        if isOver { return }
        if isIntroduced { log(.info, "learner disconnected", reason: "disconnected by the leader") }
        isOver = true
        deadline?.cancel()
        writer.flush()
        writer.close()
    }

    // MARK: The channel

    func channelActive(context: ChannelHandlerContext) {
        remote = channel.remote
        context.fireChannelActive()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if isOver { return }
        if links.isAnnounced(self) { return take(unwrapInboundIn(data)) }
        // A parked link is not being read. Data arrives here only if the peer has closed its side,
        // or sent data along with the end of its handshake.
        packets.append(unwrapInboundIn(data))
        if packets.bytes.readableBytes > Self.maximumEarlyBytes {
            fail("it sent too much before completing the handshake")
        }
    }

    private static let maximumEarlyBytes = 64 << 10

    private func take(_ bytes: ByteBuffer) {
        guard !isOver, links.isAnnounced(self) else { return }
        // Moved to a local variable, to avoid an exclusivity check on each access.
        var packets = PacketBuffer()
        swap(&packets, &self.packets)
        packets.append(bytes)
        var lists: [[LearnerMessage]] = []
        var failure: WireError?
        do throws(WireError) {
            if !isIntroduced {
                try packets.takeMessages(Self.introduction, atMost: 1, into: &lists)
                if let message = lists.first?.first, !introduced(message) { return }
            }
            if isIntroduced { try packets.takeMessages(decoder, into: &lists) }
        } catch {
            failure = error
        }
        packets.tidy()
        self.packets = packets
        if case .requests = lists.last?.last { links.asked(self) }
        for message in lists.joined() { count(message) }
        var events: [PeerLinks.Event] = lists.map { .quorum(.receivedFromLearner($0, id)) }
        if isIntroduced, packets.bytes.readableBytes > 0 {
            events.append(.quorum(.learnerSending(id)))
        }
        links.events.deliver(events)
        if case .outdatedMember(let claimed?) = failure {
            links.logger.refuseOutdated(ServerID(claimed))
            end()
            writer.close()
        } else if let failure {
            fail(isIntroduced ? packetText(of: failure) : "malformed packet (\(failure.words))")
        }
    }

    private func count(_ message: LearnerMessage) {
        switch message {
        case .ack(_, let count): received.all += count
        case .followerInfo, .observerInfo, .ackEpoch, .catchingUp, .digestMismatch, .echo, .audited,
            .treeLimit, .extensions, .reclaim, .candidacy:
            received.all += 1
        case .requests(let run):
            received.all += run.count
            received.requests += run.count
        case .ping, .revalidate, .unknown:
            received.all += 1
            received.requests += 1
        }
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if !isOver { writer.writabilityChanged() }
        context.fireChannelWritabilityChanged()
    }

    func channelInactive(context: ChannelHandlerContext) {
        if !isOver && isIntroduced {
            log(.info, "learner disconnected", reason: "connection closed")
        }
        end()
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }

    /// - Returns: false if the link was closed, because the peer may not use the id that it claims.
    private func introduced(_ message: LearnerMessage) -> Bool {
        switch message {
        case .followerInfo(let info, _), .observerInfo(let info, _):
            server = info?.server
            logCursor.isStreaming = info?.summary?.holdsClients == true
        default: break
        }
        if let server, !admits(server) {
            end()
            writer.close()
            return false
        }
        isIntroduced = true
        deadline?.cancel()
        deadline = nil
        links.introduced(self)
        if let server, let queues = links.queues {
            writer.measured = { messages, time in
                queues.add(
                    messages, waitedMilliseconds: time.nanoseconds / 1_000_000, for: server)
            }
        }
        log(.info, "learner connected")
        return true
    }

    // MARK: Closing

    private func setDeadline(_ limit: TimeAmount, _ reason: String) {
        deadline?.cancel()
        deadline = channel.eventLoop.assumeIsolated().scheduleTask(in: limit) { [weak self] in
            self?.fail(reason)
        }
    }

    private func fail(_ reason: String) {
        if isOver { return }
        log(
            isIntroduced ? .warning : links.levelForUnidentified(),
            "closing a learner's connection", reason: reason)
        end()
        writer.close()
    }

    private func end() {
        deadline?.cancel()
        if isOver { return }
        isOver = true
        links.lost(self)
    }

    private func log(_ level: Logger.Level, _ message: Logger.Message, reason: String? = nil) {
        var metadata: Logger.Metadata = ["remote": "\(remote)", "link": "\(id)"]
        if let server { metadata["peer"] = "\(server)" }
        if let reason { metadata["reason"] = "\(reason)" }
        links.logger.log(level: level, message, metadata: metadata)
    }
}
