package import NIOCore

/// A message from a follower or an observer to its leader.
///
/// Source: Learner, SendAckRequestProcessor and LearnerHandler, ZooKeeper 3.9.5.
package enum LearnerMessage: Hashable, Sendable {
    /// The first packet of a follower; the zxid is its accepted epoch with a counter of zero.
    indirect case followerInfo(LearnerInfo?, accepted: Zxid)
    indirect case observerInfo(LearnerInfo?, accepted: Zxid)
    /// The learner's reply to LEADERINFO, with the last zxid of its log. A current epoch of -1
    /// means that the learner had already accepted the new epoch, so this is not a fresh promise.
    case ackEpoch(lastZxid: Zxid, currentEpoch: Int32)
    /// Acknowledges `count` consecutive proposals, starting at this zxid. Each is a separate
    /// packet.
    case ack(Zxid, count: Int = 1)
    case ping(Zxid, touched: [SessionTouch])
    case revalidate(SessionID, timeoutMilliseconds: Int32)
    /// Each request is a separate packet.
    case requests(RequestRun)
    /// The heartbeat of a learner that does not serve yet. The number grows while it makes progress.
    case catchingUp(progress: Int64)
    /// The learner's tree does not match the digest of a transaction.
    case digestMismatch
    /// The learner's clock reading, which the leader echoes back. The round trip shows how stale
    /// the data on the link is.
    case echo(Int64)
    /// The learner keeps an audit log, and has written its clients' audit records up to this
    /// transaction.
    case audited(Zxid, writer: Int64)
    /// The size, in bytes, beyond which the tree would not fit into this follower's memory.
    case treeLimit(Int64)
    /// The members that a learner knows to support Keeper's extensions. An empty list means that
    /// the learner itself lacks support; only an observer master sends one, on behalf of an
    /// observer.
    case extensions(of: ServerID, supporters: [ServerID])
    /// The learner has kept these sessions' connections since its previous link, and has seen none of
    /// them move up to this zxid.
    case reclaim([SessionTouch], applied: Zxid)
    indirect case candidacy(Candidacy)
    /// A packet type that a leader does not handle.
    case unknown(type: Int32)

    package var isAcknowledgement: Bool {
        if case .ack = self { true } else { false }
    }

    /// Parses packets in place. The most frequent types skip the intermediate `QuorumPacket`.
    init(_ run: PacketRun, in buffer: ByteBuffer) throws(WireError) {
        switch run.first.kind {
        case .ack: self = .ack(run.first.zxid, count: run.count)
        case .request: self = .requests(try run.requests(in: buffer))
        default: try self.init(rare: QuorumPacket(run.first, in: buffer))
        }
    }

    private init(rare packet: QuorumPacket) throws(WireError) {
        switch packet.kind {
        case .followerInfo:
            self = .followerInfo(try Self.info(packet.data), accepted: packet.zxid)
        case .observerInfo:
            self = .observerInfo(try Self.info(packet.data), accepted: packet.zxid)
        case .ackEpoch:
            let epoch = try packet.payload { reader throws(WireError) in try reader.readInt() }
            self = .ackEpoch(lastZxid: packet.zxid, currentEpoch: epoch)
        case .ping: self = .ping(packet.zxid, touched: try Self.touches(packet.data))
        case .reclaim: self = .reclaim(try Self.touches(packet.data), applied: packet.zxid)
        case .revalidate:
            let touch = try packet.payload { reader throws(WireError) in
                try SessionTouch(from: &reader)
            }
            self = .revalidate(touch.session, timeoutMilliseconds: touch.timeoutMilliseconds)
        case .catchingUp: self = .catchingUp(progress: packet.zxid.rawValue)
        case .digestMismatch: self = .digestMismatch
        case .succession:
            self = .candidacy(
                try packet.payload { reader throws(WireError) in try Candidacy(from: &reader) })
        case .echo: self = .echo(packet.zxid.rawValue)
        case .treeLimit: self = .treeLimit(packet.zxid.rawValue)
        case .extensions:
            self = .extensions(of: ServerID(packet.zxid.rawValue), supporters: try packet.servers)
        case .audited:
            let writer = try packet.payload { reader throws(WireError) in try reader.readLong() }
            self = .audited(packet.zxid, writer: writer)
        default: self = .unknown(type: packet.type)
        }
    }

    private static func info(_ data: ByteBuffer?) throws(WireError) -> LearnerInfo? {
        guard let data else { return nil }
        var reader = JuteReader(data.readableBytesSpan)
        return try LearnerInfo(from: &reader)
    }

    private static func touches(_ data: ByteBuffer?) throws(WireError) -> [SessionTouch] {
        guard let data else { return [] }
        var reader = JuteReader(data.readableBytesSpan)
        var list: [SessionTouch] = []
        list.reserveCapacity(reader.remaining / SessionTouch.byteCount)
        while reader.remaining > 0 { list.append(try SessionTouch(from: &reader)) }
        return list
    }

    /// Writes this message's packets; nothing for `unknown`.
    package func write(to buffer: inout ByteBuffer) {
        switch self {
        case .ack(let first, let count):
            QuorumPacket.writeRun(.ack, first, count: count, to: &buffer)
        case .requests(let run): buffer.writeImmutableBuffer(run.packets)
        default: packet?.write(to: &buffer)
        }
    }

    /// The message as a packet; nil for messages that are written directly, and for `unknown`.
    private var packet: QuorumPacket? {
        switch self {
        case .followerInfo(let info, let accepted):
            QuorumPacket(.followerInfo, accepted, data: info.map(Self.data))
        case .observerInfo(let info, let accepted):
            QuorumPacket(.observerInfo, accepted, data: info.map(Self.data))
        case .ackEpoch(let lastZxid, let epoch):
            QuorumPacket(.ackEpoch, lastZxid, data: ByteBuffer(integer: epoch))
        case .ping(let zxid, let touched): Self.packet(.ping, zxid, touched)
        case .reclaim(let sessions, let zxid): Self.packet(.reclaim, zxid, sessions)
        case .revalidate(let session, let timeout):
            QuorumPacket(
                .revalidate, .none,
                data: Self.data(SessionTouch(session, timeoutMilliseconds: timeout)))
        case .catchingUp(let progress): QuorumPacket(.catchingUp, Zxid(progress))
        case .digestMismatch: QuorumPacket(.digestMismatch, .none)
        case .echo(let time): QuorumPacket(.echo, Zxid(time))
        case .audited(let zxid, let writer):
            QuorumPacket(.audited, zxid, data: ByteBuffer(integer: writer))
        case .treeLimit(let bytes): QuorumPacket(.treeLimit, Zxid(bytes))
        case .extensions(let server, let supporters):
            QuorumPacket(.extensions, Zxid(server.rawValue), servers: supporters)
        case .candidacy(let candidacy): candidacy.packet
        case .ack, .requests, .unknown: nil
        }
    }

    private static func data(_ info: LearnerInfo) -> ByteBuffer {
        var data = ByteBuffer()
        info.write(to: &data)
        return data
    }

    private static func data(_ touch: SessionTouch) -> ByteBuffer {
        var data = ByteBuffer()
        touch.write(to: &data)
        return data
    }

    private static func packet(_ kind: QuorumPacket.Kind, _ zxid: Zxid, _ touched: [SessionTouch])
        -> QuorumPacket
    {
        var data = ByteBuffer()
        data.reserveCapacity(touched.count * SessionTouch.byteCount)
        for touch in touched { touch.write(to: &data) }
        return QuorumPacket(kind, zxid, data: data)
    }
}

extension QuorumPacket {
    init(_ kind: Kind, _ zxid: Zxid, servers: [ServerID]) {
        var data = ByteBuffer()
        data.writeVector(servers) { _ = $0.writeInteger($1.rawValue) }
        self.init(kind, zxid, data: data)
    }

    /// The data as a vector of server ids.
    var servers: [ServerID] {
        get throws(WireError) {
            try payload { reader throws(WireError) in
                try reader.readServers()
            }
        }
    }

    /// Decodes the packet's data, which must not be null. Trailing bytes are ignored.
    func payload<Value>(
        _ read: (inout JuteReader) throws(WireError) -> Value
    ) throws(WireError) -> Value {
        guard let data else { throw .unexpectedNull }
        var reader = JuteReader(data.readableBytesSpan)
        return try read(&reader)
    }
}

extension JuteReader {
    mutating func readServers() throws(WireError) -> [ServerID] {
        var servers: [ServerID] = []
        for _ in 0..<(try readCount(elementSize: 8) ?? 0) {
            servers.append(ServerID(try readLong()))
        }
        return servers
    }
}
