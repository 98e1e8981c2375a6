package import NIOCore

/// A message from a leader to a learner.
///
/// Source: Leader, LearnerHandler and Learner.syncWithLeader, ZooKeeper 3.9.5.
package enum LeaderMessage: Hashable, Sendable {
    /// The zxid is the new epoch with a counter of zero.
    indirect case leaderInfo(Zxid, protocolVersion: Int32, summary: LogSummary? = nil)
    /// The learner's log is a prefix of the leader's.
    case diff(Zxid)
    /// The learner must truncate its log after this zxid.
    case trunc(Zxid)
    /// A snapshot follows in the stream, ending with its signature.
    case snap(Zxid)
    /// Ends synchronization. It carries the new epoch with a counter of zero, and the leader's
    /// configuration.
    case newLeader(Zxid, configuration: ByteString?)
    case upToDate
    /// Consecutive transactions. Each is a separate packet.
    case proposals(ProposalRun)
    /// Commits `count` consecutive proposals, starting at this zxid. Each is a separate packet.
    case commit(Zxid, count: Int = 1)
    /// Proposals and their commits in one, for observers.
    case informs(ProposalRun)
    /// The commit of a reconfiguration, and its designated leader.
    case commitAndActivate(Zxid, leader: ServerID)
    case informAndActivate(Zxid, leader: ServerID, ByteBuffer)
    case ping(Zxid)
    case revalidated(SessionID, isValid: Bool)
    /// Answers the oldest sync that the learner has asked for.
    case sync
    /// Asks the learner to confirm that it still follows this leader. On the wire it is a ping with
    /// the round in place of its zxid, which every ZooKeeper server echoes.
    case confirm(round: Int64)
    /// The learner's tree differs from the quorum's, and has to be replaced.
    case digestMismatch
    /// Returns a learner's `echo`, queued behind all earlier messages to that learner.
    case echo(Int64)
    /// The members that are known to support Keeper's extensions. Sent only to learners that have
    /// reported their own support.
    case extensions(supporters: [ServerID])
    /// The leader's clock, in milliseconds since 1970, when a backup's sync arrived.
    case clock(Int64)
    indirect case succession(Succession)
    /// A packet type that a learner does not handle.
    case unknown(type: Int32)

    /// Parses packets in place. The most frequent types skip the intermediate `QuorumPacket`.
    init(_ run: PacketRun, in buffer: ByteBuffer) throws(WireError) {
        switch run.first.kind {
        case .proposal: self = .proposals(try run.proposals(in: buffer))
        case .inform: self = .informs(try run.proposals(in: buffer))
        case .commit: self = .commit(run.first.zxid, count: run.count)
        default: try self.init(rare: QuorumPacket(run.first, in: buffer))
        }
    }

    /// The transactions of `proposals` or `informs`; nil for other messages.
    package var run: ProposalRun? {
        switch self {
        case .proposals(let run), .informs(let run): run
        default: nil
        }
    }

    /// The size of the packets of proposals, informs and commits; a lower bound for the others.
    package var estimatedByteCount: Int {
        switch self {
        case .proposals(let run), .informs(let run):
            run.packets.readableBytes
        case .commit(_, let count): count * QuorumPacket.emptyByteCount
        default: QuorumPacket.emptyByteCount
        }
    }

    private init(rare packet: QuorumPacket) throws(WireError) {
        switch packet.kind {
        case .leaderInfo:
            self = try packet.payload { reader throws(WireError) in
                let version = try reader.readInt()
                let summary = try LogSummary(following: &reader)
                return .leaderInfo(packet.zxid, protocolVersion: version, summary: summary)
            }
        case .diff: self = .diff(packet.zxid)
        case .trunc: self = .trunc(packet.zxid)
        case .snap: self = .snap(packet.zxid)
        case .newLeader:
            let text = packet.data.map { ByteString([UInt8](copying: $0.readableBytesSpan)) }
            self = .newLeader(packet.zxid, configuration: text)
        case .upToDate: self = .upToDate
        case .commitAndActivate:
            self = .commitAndActivate(packet.zxid, leader: try packet.leader)
        case .informAndActivate:
            var entry = try packet.requiredData
            let leader = try packet.leader
            entry.moveReaderIndex(forwardBy: 8)
            self = .informAndActivate(packet.zxid, leader: leader, entry.slice())
        case .ping: self = packet.zxid.round.map(Self.confirm) ?? .ping(packet.zxid)
        case .digestMismatch: self = .digestMismatch
        case .echo: self = .echo(packet.zxid.rawValue)
        case .extensions: self = .extensions(supporters: try packet.servers)
        case .revalidate:
            self = try packet.payload { reader throws(WireError) in
                let session = SessionID(try reader.readLong())
                return .revalidated(session, isValid: try reader.readBool())
            }
        case .sync: self = .sync
        case .succession:
            self = .succession(
                try packet.payload { reader throws(WireError) in try Succession(from: &reader) })
        case .clock: self = .clock(packet.zxid.rawValue)
        default: self = .unknown(type: packet.type)
        }
    }

    /// Writes this message's packets; nothing for `unknown`.
    package func write(to buffer: inout ByteBuffer) {
        switch self {
        case .commit(let first, let count):
            QuorumPacket.writeRun(.commit, first, count: count, to: &buffer)
        case .proposals(let run): run.write(as: .proposal, to: &buffer)
        case .informs(let run): run.write(as: .inform, to: &buffer)
        default: packet?.write(to: &buffer)
        }
    }

    /// The message as a packet; nil for messages that are written directly, and for `unknown`.
    private var packet: QuorumPacket? {
        switch self {
        case .leaderInfo(let epoch, let version, let summary):
            QuorumPacket(.leaderInfo, epoch, data: Self.data(version, summary))
        case .diff(let zxid): QuorumPacket(.diff, zxid)
        case .trunc(let zxid): QuorumPacket(.trunc, zxid)
        case .snap(let zxid): QuorumPacket(.snap, zxid)
        case .newLeader(let epoch, let text):
            QuorumPacket(.newLeader, epoch, data: text.map { ByteBuffer(bytes: $0.bytes) })
        case .upToDate: QuorumPacket(.upToDate, .none)
        case .commitAndActivate(let zxid, let leader):
            QuorumPacket(.commitAndActivate, zxid, data: ByteBuffer(integer: leader.rawValue))
        case .informAndActivate(let zxid, let leader, let entry):
            QuorumPacket(.informAndActivate, zxid, data: Self.data(leader, entry))
        case .ping(let zxid): QuorumPacket(.ping, zxid)
        case .confirm(let round): QuorumPacket(.ping, Zxid(round: round))
        case .digestMismatch: QuorumPacket(.digestMismatch, .none)
        case .echo(let time): QuorumPacket(.echo, Zxid(time))
        case .revalidated(let session, let isValid):
            QuorumPacket(.revalidate, .none, data: Self.data(session, isValid))
        case .sync: QuorumPacket(.sync, .zero)
        case .succession(let succession): succession.packet
        case .clock(let time): QuorumPacket(.clock, Zxid(time))
        case .extensions(let supporters): QuorumPacket(.extensions, .none, servers: supporters)
        case .proposals, .informs, .commit, .unknown: nil
        }
    }

    private static func data(_ version: Int32, _ summary: LogSummary?) -> ByteBuffer {
        var data = ByteBuffer(integer: version)
        summary?.write(to: &data)
        return data
    }

    private static func data(_ leader: ServerID, _ entry: ByteBuffer) -> ByteBuffer {
        var data = ByteBuffer(integer: leader.rawValue)
        data.writeImmutableBuffer(entry)
        return data
    }

    private static func data(_ session: SessionID, _ isValid: Bool) -> ByteBuffer {
        var data = ByteBuffer(integer: session.rawValue)
        data.writeBool(isValid)
        return data
    }
}

extension QuorumPacket {
    fileprivate var requiredData: ByteBuffer {
        get throws(WireError) {
            guard let data else { throw .unexpectedNull }
            return data
        }
    }

    fileprivate var leader: ServerID {
        get throws(WireError) {
            ServerID(try payload { reader throws(WireError) in try reader.readLong() })
        }
    }
}
