import AviaryConfiguration
import AviaryCore
import AviarySockets
import AviaryStorage
import AviaryWire
import Logging
import NIOCore
import Zab

/// This server's connection to the quorum port of the server that it follows.
final class LeaderLink: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = NIOAny

    let id: LinkID
    let server: ServerID
    private let links: LeaderLinks
    private let channel: any Channel
    private let writer: LinkWriter
    private let settings: PeerLinkSettings
    private let decoder: QuorumPacketDecoder
    private var packets = PacketBuffer()
    /// Non-nil while the incoming bytes are a snapshot stream instead of packets.
    private var tree: IncomingTree?
    private var isOver = false
    private var hasBegunCatchUp = false

    init(
        _ links: LeaderLinks, _ channel: any Channel, to server: ServerID, id: LinkID,
        _ settings: PeerLinkSettings
    ) {
        self.links = links
        self.channel = channel
        self.server = server
        self.id = id
        self.settings = settings
        writer = LinkWriter(channel)
        decoder = QuorumPacketDecoder(maximumLength: settings.maximumPacketLength)
    }

    func start() throws {
        // Reset the connection on close. Otherwise unsent bytes would keep arriving at the leader,
        // which would conclude that this follower is still connected.
        channel.resetOnClose()
        try channel.pipeline.syncOperations.addHandler(self)
        try channel.syncOptions?.setOption(.recvAllocator, value: Self.allocator)
        try channel.syncOptions?.setOption(.autoRead, value: true)
    }

    /// Large reads, for snapshots and batches of proposals.
    private static let allocator = AdaptiveRecvByteBufferAllocator(
        minimum: 1024, initial: 4096, maximum: 256 << 10)

    // MARK: Sending

    /// Queues a message for the next `flush`.
    func queue(_ write: (inout ByteBuffer) -> Void) {
        writer.queue.append(write)
        if writer.queue.byteCount > settings.maximumQueuedBytes {
            fail("it is not reading; the send queue is full")
        }
    }

    func flush() {
        if !isOver { writer.flush() }
    }

    /// Closes the link without reporting an event.
    func discard() {
        if isOver { return }
        isOver = true
        tree = nil
        writer.flush()
        writer.close(resets: true)
    }

    // MARK: The channel

    func setReading(_ isReading: Bool) {
        // This fails only on a closed channel.
        try? channel.syncOptions?.setOption(.autoRead, value: isReading)
    }

    /// Applies back-pressure: while the local log is far behind, the link is read only at
    /// intervals. Both members then treat the link as slow. If reading stopped completely, each
    /// member would time the other out.
    func read(context: ChannelHandlerContext) {
        guard links.unsyncedBytes() > settings.maximumUnsyncedBytes else { return context.read() }
        let interval = TimeAmount.nanoseconds(settings.silenceLimit.nanoseconds / 6)
        context.eventLoop.assumeIsolated().scheduleTask(in: min(interval, .milliseconds(250))) {
            if !self.isOver { context.read() }
        }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if isOver { return }
        // Moved to a local variable, to avoid an exclusivity check on each access.
        var packets = PacketBuffer()
        swap(&packets, &self.packets)
        packets.append(unwrapInboundIn(data))
        var events: [PeerLinks.Event] = []
        let failure = take(&packets, into: &events)
        packets.tidy()
        self.packets = packets
        links.events.deliver(events)
        guard let failure else { return }
        guard case WireError.outdatedMember = failure else { return fail(packetText(of: failure)) }
        links.logger.refuseOutdated(server)
        end(plainText(of: failure))
        writer.close(resets: true)
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if !isOver { writer.writabilityChanged() }
        context.fireChannelWritabilityChanged()
    }

    func channelInactive(context: ChannelHandlerContext) {
        end("connection closed")
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }

    /// - Returns: the reason to stop reading, or nil to continue.
    private func take(
        _ packets: inout PacketBuffer, into events: inout [PeerLinks.Event]
    ) -> (any Error)? {
        do {
            while true {
                if tree != nil {
                    guard try takeTree(from: &packets, into: &events) else { return nil }
                }
                try takeMessages(from: &packets, into: &events)
                guard tree == nil else { continue }
                if packets.bytes.readableBytes > 0 { events.append(.quorum(.leaderProgressed(id))) }
                return nil
            }
        } catch {
            return error
        }
    }

    private func takeMessages(
        from packets: inout PacketBuffer, into events: inout [PeerLinks.Event]
    ) throws(WireError) {
        var messages: [LeaderMessage] = []
        defer {
            if !messages.isEmpty { events.append(.quorum(.receivedFromLeader(messages, id))) }
        }
        try packets.takeMessages(decoder, into: &messages)
        if !hasBegunCatchUp { logCatchUp(in: messages) }
        if case .snap(let zxid) = messages.last { expectTree(zxid) }
    }

    /// Logs the synchronization method (DIFF, TRUNC or SNAP), which the leader chooses once for
    /// each link.
    private func logCatchUp(in messages: [LeaderMessage]) {
        for message in messages {
            let method: String
            switch message {
            case .diff: method = "a diff"
            case .trunc(let zxid): method = "a diff, after truncating the log to \(zxid)"
            case .snap(let zxid): method = "a snapshot at \(zxid)"
            default: continue
            }
            hasBegunCatchUp = true
            return links.logger.info(
                "synchronizing with the leader from \(method)", metadata: ["peer": "\(server)"])
        }
    }

    private func expectTree(_ zxid: Zxid) {
        // As at a start, values may exceed jute.maxbuffer: they may be imported, or older than it.
        let reader = SnapshotStreamReader(
            hashSeed: .random(in: 1...UInt64.max), extendedTypes: settings.extendedTypes,
            maximumLength: Int(Int32.max))
        tree = IncomingTree(zxid, reader)
    }

    /// - Returns: whether the snapshot is complete.
    private func takeTree(
        from packets: inout PacketBuffer, into events: inout [PeerLinks.Event]
    ) throws(StorageError) -> Bool {
        guard let tree, var reader = tree.reader.take() else { return false }
        guard try reader.take(&packets.bytes) else {
            tree.reader = consume reader
            events.append(.quorum(.leaderProgressed(id)))
            return false
        }
        self.tree = nil
        events.append(.tree(TreeBox(reader.finish(zxid: tree.zxid)), tree.zxid, id))
        return true
    }

    private func fail(_ reason: String) {
        if isOver { return }
        links.logger.warning(
            "closing the connection to the leader",
            metadata: ["peer": "\(server)", "link": "\(id)", "reason": "\(reason)"])
        end(reason)
        writer.close(resets: true)
    }

    private func end(_ reason: String) {
        if isOver { return }
        isOver = true
        tree = nil
        links.lost(self, reason)
    }
}

/// A class, because it is checked before each packet, and unwrapping an optional struct would copy
/// it.
private final class IncomingTree {
    let zxid: Zxid
    var reader: SnapshotStreamReader?

    init(_ zxid: Zxid, _ reader: consuming SnapshotStreamReader) {
        self.zxid = zxid
        self.reader = consume reader
    }
}
