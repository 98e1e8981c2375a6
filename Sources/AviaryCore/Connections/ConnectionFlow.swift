import AviaryWire
import DequeModule
import NIOCore

/// The queues of one connection.
struct ConnectionFlow: Sendable {
    /// Whether the driver still buffers complete frames. Each `receive` resets this to `consumed`.
    enum Input: Equatable, Sendable {
        case consumed
        /// Frames were left unread, because too many requests or reply bytes are pending.
        case pending
        /// The throttle has held the frames since this time, in monotonic milliseconds.
        case throttled(since: Int64)
    }

    /// An entry in a connection's queue of unanswered requests, which is in request order.
    enum Waiting: Sendable {
        /// A write or a sync in flight, which is answered when it is committed.
        case inFlight(cost: Int)
        /// A request that must see the effects of earlier requests on its connection, and the
        /// expected size of its reply.
        case frame([UInt8], expected: Int)
        /// A rejected request, whose error is sent after the replies to earlier requests.
        case refusal(xid: Int32, ZooKeeperError)

        /// The bytes of the pending request.
        var cost: Int {
            switch self {
            case .inFlight(let cost): cost
            case .frame(let frame, _): frame.count
            case .refusal: 0
            }
        }

        var expectedReplyBytes: Int { if case .frame(_, let bytes) = self { bytes } else { 0 } }
    }

    var outbox = ByteBuffer()
    /// Whether the connection is in `StepEffects.clients` and its outbox has not been taken yet.
    var isListed = false
    var buffers = ConnectionBuffers()
    /// The work spent on reads that were answered during a commit. It counts against the work limit
    /// (`ServerSettings.maximumTurnWork`) the next time this connection's input is processed.
    var unchargedWork = 0
    /// Whether to drop unsent replies on close. Set if the session has expired or moved, or this
    /// server has lost its role, because a client that still receives replies assumes that its
    /// session is alive.
    var discardsBacklog = false
    /// Requests whose preceding write has completed, and which are answered as the client reads its
    /// replies. No further frame is consumed meanwhile. They do not count as outstanding, since
    /// they wait only for the client.
    var overdue: Deque<Waiting> = []
    private(set) var waiting: Deque<Waiting> = []
    /// The total cost of `waiting`.
    private(set) var waitingCost = 0
    private(set) var expectedReplyBytes = 0
    /// Requests queued behind an earlier request on this connection, and not in flight themselves:
    /// the number of such entries in `waiting`.
    private(set) var parkedCount = 0
    var input = Input.consumed
    /// The memory needed by the next frame, if the driver still buffers one.
    var demand = RequestThrottle.Demand()
    /// Whether the connection is in `RequestThrottle.held`.
    var isHeld = false
    /// Whether the current frames were throttled for longer than `throttled_op_wait_time`, and are
    /// therefore rejected.
    var isLate = false

    mutating func wait(_ next: Waiting) {
        if case .inFlight = next {} else { parkedCount += 1 }
        waiting.append(next)
        waitingCost += next.cost
        expectedReplyBytes += next.expectedReplyBytes
    }

    mutating func popWaiting() -> Waiting? {
        let first = waiting.popFirst()
        switch first {
        case .frame, .refusal: parkedCount -= 1
        case .inFlight, nil: break
        }
        waitingCost -= first?.cost ?? 0
        expectedReplyBytes -= first?.expectedReplyBytes ?? 0
        return first
    }
}
