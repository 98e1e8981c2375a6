import AviaryWire
import DequeModule
import NIOCore

/// The queues of one connection, and the reason why its requests are not being processed.
///
/// A request passes through `input`, then `waiting` and `overdue` if it cannot be answered at once.
/// Its reply passes through `outbox`, and `buffers` if the client is slow to read.
struct ConnectionFlow: Sendable {
    /// What the connection's next request is waiting for.
    enum Pause: Equatable, Sendable {
        /// Its next turn, which the driver's scheduler grants.
        case turn
        /// The client, which has to read its replies first.
        case backlog
        /// The session to be established, or a Kerberos token to be checked.
        case login
        /// The end of a delay that its tenant's rate limit has imposed.
        case rate
        /// Commits, which make room in the write window.
        case window
        /// The lease of a large frame, or of a large reply.
        case memory
        /// A leader; see `ConnectionHolder`.
        case election
        /// Nothing: the server is stopping, and will not take it.
        case stop
    }

    /// The resources that the next request needs.
    struct Demand: Sendable {
        /// The size of a write; 0 for a read, and for a write that is too small to matter.
        var writeBytes = 0
        /// The expected size of the reply; estimated only if it may have to wait for memory.
        var replyBytes = 0
        /// The rest of a large frame, for which the connection has no lease yet.
        var missingBytes = 0
    }

    /// An entry in a connection's queue of unanswered requests, which is in request order.
    enum Waiting: Sendable {
        /// A write or a sync in flight, which is answered when it is committed.
        case inFlight(cost: Int)
        /// A request that must see the effects of earlier requests on its connection, with the
        /// expected size of its reply and its time of arrival.
        case frame([UInt8], expected: Int, since: Int64)
        /// A rejected request, whose error is sent after the replies to earlier requests.
        case refusal(xid: Int32, ZooKeeperError)

        /// The bytes of the pending request.
        var cost: Int {
            switch self {
            case .inFlight(let cost): cost
            case .frame(let frame, _, _): frame.count
            case .refusal: 0
            }
        }

        var expectedReplyBytes: Int { if case .frame(_, let bytes, _) = self { bytes } else { 0 } }
    }

    /// Nil if every complete request has been taken from `input`.
    private(set) var pause: Pause?
    /// When the pause began, in monotonic milliseconds.
    private(set) var pausedAt: Int64 = 0
    /// Numbers the pauses, so that a `Waiter` from an earlier one is recognized.
    private(set) var pauseNumber: UInt32 = 0
    var clock = WaitClock()
    var demand = Demand()
    /// The input that the connection may hold beyond its floor.
    var inputLease = 0
    /// Whether that lease covers a large frame, which is the first one in `input`.
    var hasLeasedFrame = false
    /// The memory that the next request has leased for its reply.
    var replyLease = 0
    /// See `InputLoss.isPending`.
    private var hasDroppedInput = false
    /// When TCP will have resent whatever was dropped in the last wait for memory, in monotonic milliseconds.
    private var retransmitsBy = Int64.min

    /// While the connection is held through a change of leader: when it is closed instead, in
    /// monotonic milliseconds. Its new output may stem from a log that is not established, and waits.
    var heldUntil: Int64?

    var input = InputQueue()
    /// Whether the driver was last told to read the socket.
    var isReading = true

    private(set) var waiting: Deque<Waiting> = []
    /// The frames of the entries of `waiting` that are in flight, in an ensemble.
    var submitted = SubmittedFrames()
    /// The total cost of `waiting`.
    private(set) var waitingCost = 0
    private(set) var expectedReplyBytes = 0
    /// The entries of `waiting` that are not in flight themselves.
    private(set) var parkedCount = 0
    /// Requests whose preceding write has completed, and which are answered as the client reads its
    /// replies. No further frame is consumed meanwhile. They do not count as outstanding, since
    /// they wait only for the client.
    var overdue: Deque<Waiting> = []
    /// The work spent on reads that were answered during a commit. The next turn is charged for it.
    var unchargedWork = 0
    /// See `Outbox.firedEvents`.
    var firedEvents = 0

    var outbox = ByteBuffer()
    var buffers = ConnectionBuffers()
    /// Whether the connection is in `StepEffects.clients` and its outbox has not been taken yet.
    var isListed = false
    /// Whether to drop unsent replies on close. Set if the session has expired or moved, or this
    /// server has lost its role, because a client that still receives replies assumes that its
    /// session is alive.
    var discardsBacklog = false

    var isHeld: Bool { heldUntil != nil }

    /// The input that the connection may hold.
    var inputCapacity: Int { BufferFloor.inputBytes &+ inputLease }

    /// The part of `inputCapacity` that is not filled.
    var inputRoom: Int { @inline(__always) get { max(0, inputCapacity - input.byteCount) } }

    /// The part of the first frame that the connection has no room for.
    var unleasedFrameBytes: Int { max(0, input.firstFrameBytes - inputCapacity) }

    /// The size of the output that is next to go out. In a hold, that is only output from before it.
    var nextOutputBytes: Int {
        if isBlocked || buffers.isDiscarded || isHeld && !buffers.blocksRequests { return 0 }
        return buffers.firstPieceBytes ?? outbox.readableBytes
    }

    /// Whether the socket is unwritable, according to the driver's last report.
    var isBlocked: Bool { buffers.usage.unsent > 0 }

    /// Since when the client has neither read its backlog nor sent a step of a leased frame; nil if the
    /// server is waiting for neither.
    var stalledSince: Int64? {
        if isBlocked { return buffers.progressAt }
        guard pause == nil, hasLeasedFrame else { return nil }
        return hasDroppedInput ? max(buffers.progressAt, retransmitsBy) : buffers.progressAt
    }

    /// Once dropped input has arrived after all, the client has the usual time for its next step.
    mutating func noteDroppedInput(_ isPending: Bool, at now: Now) {
        if exchange(&hasDroppedInput, with: isPending), !isPending { noteProgress(at: now) }
    }

    /// Records that a request has advanced, which does not excuse unread replies.
    mutating func noteProgress(at now: Now) {
        if !isBlocked { buffers.progressAt = now.monotonicMilliseconds }
    }

    /// Only `ConnectionTable.pause` calls this, since it keeps the queues of waiters.
    mutating func begin(_ pause: Pause?, at now: Now) {
        // The client is not to blame for the time in which it was not read. If its packets were dropped
        // meanwhile, TCP has kept doubling its timeout, and may take as long again to send them.
        if self.pause != nil, !isBlocked {
            buffers.progressAt += now.monotonicMilliseconds - max(pausedAt, buffers.progressAt)
            if self.pause == .memory { retransmitsBy = 2 * now.monotonicMilliseconds - pausedAt }
        }
        if clock.queuedBytes <= 0 || pause == nil {
            (clock.queued, clock.queuedBytes) = (
                Waits(), pause == nil ? 0 : max(1, input.byteCount)
            )
        } else if let ended = self.pause {
            clock.queued = clock.queued.adding(
                now.monotonicMilliseconds - pausedAt, for: WaitCause(ended))
        }
        self.pause = pause
        pausedAt = now.monotonicMilliseconds
        pauseNumber &+= 1
    }

    @inline(__always)
    mutating func beginWrite(at now: Now) {
        if waiting.isEmpty { clock.awaitingSince = now.monotonicMilliseconds }
    }

    mutating func wait(_ next: Waiting) {
        if case .inFlight = next {} else { parkedCount += 1 }
        waiting.append(next)
        waitingCost += next.cost
        expectedReplyBytes += next.expectedReplyBytes
    }

    mutating func replaceLastCost(_ old: Int, with new: Int) {
        waiting[waiting.count - 1] = .inFlight(cost: new)
        waitingCost += new - old
    }

    /// Frees the capacity that a burst of requests has left.
    mutating func releaseIdleQueue() {
        if waiting.isEmpty { waiting = [] }
    }

    mutating func popWaiting() -> Waiting? {
        let first = waiting.popFirst()
        switch first {
        case .frame, .refusal: parkedCount -= 1
        case .inFlight: submitted.removeFirst()
        case nil: break
        }
        waitingCost -= first?.cost ?? 0
        expectedReplyBytes -= first?.expectedReplyBytes ?? 0
        return first
    }
}

/// A connection's place in a queue for a shared resource. It is void once that pause has ended.
struct Waiter: Sendable {
    let id: ConnectionID
    let pauseNumber: UInt32
}
