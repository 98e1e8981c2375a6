import AviaryCore
import AviaryStorage
import AviaryWire
import DequeModule
import NIOCore
import Zab

/// A connection: a learner's to its leader, or a client's to a server. It preserves order, but may
/// delay data, stall, or break in the middle of a message.
final class Wire {
    enum Purpose {
        /// A learner's connection, with the link id that the learner assigned.
        case quorum(LinkID)
        case client
    }

    enum Side: Int {
        /// The side that connected: a learner or a client.
        case initiator = 0
        case acceptor = 1

        var other: Side { self == .initiator ? .acceptor : .initiator }
    }

    enum State {
        case opening
        case open
        case refused
    }

    enum Segment {
        case bytes(ByteBuffer)
        /// A marker that notifies the sender once all earlier segments have been delivered.
        case drained
        /// Like `drained`, for one write of the sender's queue.
        case accepted(SendQueue.Receipt)
        /// The other side has closed, or has crashed.
        case end
    }

    /// The data in flight to one side.
    struct Pipe {
        var segments: Deque<(at: Int64, segment: Segment)> = []
        /// When the last segment arrives, unless it is delayed.
        var lastArrival: Int64 = 0
        /// Whether the first segment's arrival is scheduled.
        var isScheduled = false
        /// The reader is busy, and its next read will include whatever arrives meanwhile.
        var isReaderBusy = false
        /// On a quorum link: the sender's queue, and its writes that have not arrived yet.
        var queue = SendQueue()
        var unacceptedCount = 0
    }

    /// The state of one end of the connection.
    struct End {
        let node: Int
        var life: Int
        /// This endpoint has closed or seen EOF, and receives nothing more.
        var isGone = false
        var input = ByteBuffer()
    }

    let id: Int
    let purpose: Purpose
    let openedAt: Int64
    var state = State.opening
    var ends: [End]
    var pipes = [Pipe(), Pipe()]

    /// The session that a client's connect request names.
    var session = SessionID.none

    // At a leader's end.
    /// Whether the core has been notified of this connection.
    var isAnnounced = false
    /// The sessions that each ping in flight reports, and the stream offset at which the ping ends.
    var touches: Deque<(behind: Int, sessions: [SessionID])> = []
    var sentToAcceptor = 0
    var takenByAcceptor = 0
    /// For the checker: the ledger position of the last transaction in the snapshot that was sent.
    var sentTree = Ledger.Place.start
    /// For `ApacheHabit`: the proposals since the ACK of NEWLEADER that are not yet acknowledged.
    var owed: Deque<Zxid> = []
    var isSynchronized = false
    /// Whether a part of the history has been sent, and where the last read of the log ended.
    var isStreaming = false
    var logPosition: LogHistory.Position?

    /// For an injected bug that omits a transaction during synchronization: the latest
    /// transaction's messages, held back until the next message.
    var lastOfHistory: [LeaderMessage]?

    // At a learner's end.
    var isLearnerReading = true
    /// For `ApacheHabit`: the transactions received during synchronization.
    var history: [Zxid] = []
    var hasHistory = false
    var hasAcknowledgedHistory = false
    /// Reads the tree that follows a `snap`.
    var snapshot: (zxid: Zxid, reader: SimulatedTreeReader)?
    /// For an injected bug: a message that is held back, and delivered with the next one.
    var held: LeaderMessage?

    weak var client: (any WireClient)?

    // At a server's end of a client's connection.
    var connection: ConnectionID?
    var wantsInput = true
    /// See `Outbox.isDrained`.
    var isDrained = false
    /// The size of the last write, while the socket is unwritable.
    var unsentBytes = 0
    /// The latest period in which the server received requests from the client without a long gap.
    var contactPeriod: ClosedRange<Int64>?

    init(id: Int, purpose: Purpose, from initiator: End, to acceptor: End, at time: Int64) {
        self.id = id
        self.purpose = purpose
        openedAt = time
        ends = [initiator, acceptor]
    }

    /// The link id on the leader's side, which is never reused.
    var leaderLink: LinkID { LinkID(UInt64(id) + 1) }

    subscript(side: Side) -> End {
        get { ends[side.rawValue] }
        _modify { yield &ends[side.rawValue] }
    }

    /// Whether data that was due before this time is still on its way, as after a partition.
    func isDelayed(since time: Int64) -> Bool {
        pipes.contains { $0.segments.first?.at ?? .max < time }
    }

    /// Both ends are closed.
    var isOver: Bool { ends[0].isGone && ends[1].isGone }
}

/// The client's end of a `Wire`.
protocol WireClient: AnyObject {
    func connected(_ simulator: Simulator)
    func read(_ simulator: Simulator)
    func disconnected(_ simulator: Simulator)
}

/// A box for the noncopyable reader.
final class SimulatedTreeReader {
    private var reader: SnapshotStreamReader?

    init(hashSeed: UInt64, extendedTypes: Bool) {
        reader = SnapshotStreamReader(hashSeed: hashSeed, extendedTypes: extendedTypes)
    }

    /// Consumes snapshot bytes, and returns the tree once it is complete.
    func take(_ bytes: inout ByteBuffer, zxid: Zxid) throws(StorageError) -> SimulatedTreeBox? {
        guard var taken = reader.take() else { return nil }
        let isWhole = try taken.take(&bytes)
        if isWhole { return SimulatedTreeBox(taken.finish(zxid: zxid)) }
        reader = consume taken
        return nil
    }
}

final class SimulatedTreeBox {
    private var tree: DataTree?

    init(_ tree: consuming DataTree) {
        self.tree = consume tree
    }

    func take() -> DataTree? { tree.take() }
}
