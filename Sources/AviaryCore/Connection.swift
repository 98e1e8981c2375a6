package import AviaryWire
import DequeModule
import NIOCore
package import Zab

/// A slot in the connection table, with a generation that detects reuse of the slot.
package struct ConnectionID: Hashable, Sendable {
    package let slot: UInt32
    let generation: UInt32
}

/// The core's state for one client connection.
struct Connection: Sendable {
    enum Phase: Sendable {
        /// The slot is free.
        case vacant
        /// The connection is gone, and the slot is reserved until its watches are removed.
        case departed
        /// No connect request has been received yet.
        case new
        /// The session is being created; frames that follow wait.
        case establishing
        case established
        /// A closeSession is in flight; later requests are ignored.
        case ending
        /// Nothing more is read. The connection is closed once its outbox has been sent.
        case closing
    }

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

    let id: ConnectionID
    let remote: RemoteAddress
    var phase: Phase
    var session = SessionID.none
    var timeoutMilliseconds: Int32 = 0
    /// The read-only flag for the connect response; nil if the client expects no such flag.
    var readOnlyByte: Bool?
    var identities: [Identity]
    /// Whether the connection uses TLS.
    var isEncrypted = false
    /// An in-process connection for a user whom the admin server has authorized.
    var isVisitor = false
    var dialect = Dialect.undecided
    var sasl: (any SASLExchange)?
    var kerberos = KerberosState.unused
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
    /// The ids of watched paths, including some whose watches have fired; see `WatchTable`.
    var watched: [UInt32] = []
    /// Stale ids are dropped when `watched` reaches this size.
    var watchedLimit = 64
    /// How far the next frame has been applied, if it is a long setWatches.
    var setWatchesCursor: SetWatchesCursor?
    var membership = TenantTable.Membership()
    var statistics = ConnectionStatistics()
    /// Why this server is closing the connection, if it is.
    var end: ConnectionEnd?

    init(id: ConnectionID, remote: RemoteAddress, at now: Now) {
        self.id = id
        self.remote = remote
        phase = .new
        identities = [Identity(scheme: "ip", id: remote.host)]
        statistics.establishedAt = now.wallMilliseconds
    }

    /// The value of a free slot. It allocates nothing: small allocations made during a mass
    /// disconnect would fragment the memory being freed.
    static let vacant = Connection()

    private init() {
        id = ConnectionID(slot: 0, generation: 0)
        remote = RemoteAddress(host: "", port: 0)
        phase = .vacant
        identities = []
    }

    var exists: Bool { phase != .vacant && phase != .departed }

    /// Whether the next frame must wait: until the session is established, a Kerberos token is
    /// checked, or the client reads its replies.
    var isSuspended: Bool {
        // The getter is mutating so that the connection is read in place. Otherwise the compiler
        // would copy the whole connection for each frame.
        mutating get {
            phase == .establishing || kerberos.isChecking || buffers.blocksRequests
                || !overdue.isEmpty
        }
    }

    func ended(_ end: ConnectionEnd) -> EndedConnection {
        EndedConnection(remote: remote, session: session, end: end)
    }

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

/// Where a client connects from.
package struct RemoteAddress: Hashable, Sendable {
    /// Numeric, without port: `127.0.0.1`, or IPv6 in Java's uncompressed form.
    package let host: ByteString
    package let port: Int

    package init(host: ByteString, port: Int) {
        self.host = host
        self.port = port
    }
}

/// The per-connection statistics that `cons` shows.
package struct ConnectionStatistics: Sendable {
    package var received = 0
    package var sent = 0
    package var establishedAt: Int64 = 0
    package var lastOperation: OpCode?
    package var lastCxid: Int32 = -1
    package var lastZxid = Zxid(-1)
    package var lastResponseAt: Int64 = 0
    package var latency = Summary()

    package init() {}
}

/// A summary of a closed connection.
package struct FormerConnection: Sendable {
    package let remote: RemoteAddress
    package let session: SessionID
    /// The number of requests received.
    package let received: Int
    /// Why this server closed the connection; nil if the client closed it.
    package let end: ConnectionEnd?

    init(_ connection: Connection) {
        remote = connection.remote
        session = connection.session
        received = connection.statistics.received
        end = connection.end
    }
}

/// The connections, by slot.
struct ConnectionTable: Sendable {
    private var slots: ContiguousArray<Connection> = []
    private var freeList = FreeList()
    private var lastGeneration: UInt32 = 0
    private(set) var count = 0
    /// The number of connections from each address.
    private var countsByHost: [ByteString: Int] = [:]

    func count(from host: ByteString) -> Int { countsByHost[host] ?? 0 }

    /// The reason to refuse another connection from this address; nil if it is allowed.
    func refusal(of remote: RemoteAddress, _ settings: ServerSettings) -> ConnectionEnd? {
        let limit = settings.maxClientCnxns
        if limit > 0 && count(from: remote.host) >= limit {
            return .tooManyOfAddress(limit: limit)
        }
        let limitOfAll = settings.maxCnxns
        return limitOfAll > 0 && count >= limitOfAll
            ? .tooMany(limit: limitOfAll) : nil
    }

    mutating func add(remote: RemoteAddress, at now: Now) -> ConnectionID {
        count += 1
        countsByHost[remote.host, default: 0] += 1
        lastGeneration &+= 1
        if let slot = freeList.take(below: slots.count) {
            let id = ConnectionID(slot: slot, generation: lastGeneration)
            slots[Int(slot)] = Connection(id: id, remote: remote, at: now)
            return id
        }
        let id = ConnectionID(slot: UInt32(slots.count), generation: lastGeneration)
        slots.append(Connection(id: id, remote: remote, at: now))
        return id
    }

    /// Removes a connection. Its slot stays reserved until `vacate` is called.
    mutating func remove(_ id: ConnectionID) {
        guard contains(id) else { return }
        let remote = slots[Int(id.slot)].remote
        slots[Int(id.slot)] = .vacant
        slots[Int(id.slot)].phase = .departed
        count -= 1
        let left = count(from: remote.host) - 1
        countsByHost[remote.host] = left == 0 ? nil : left
        countsByHost.releaseSpareCapacity()
    }

    mutating func vacate(_ slot: UInt32) {
        slots[Int(slot)].phase = .vacant
        slots.cutEnd { $0.phase == .vacant }
        freeList.add(slot, below: slots.count)
    }

    func contains(_ id: ConnectionID) -> Bool {
        Int(id.slot) < slots.count && slots[Int(id.slot)].id == id && slots[Int(id.slot)].exists
    }

    subscript(slot: UInt32) -> Connection {
        _read { yield slots[Int(slot)] }
        _modify { yield &slots[Int(slot)] }
    }

    mutating func resetStatistics() {
        for index in slots.indices {
            let establishedAt = slots[index].statistics.establishedAt
            slots[index].statistics = ConnectionStatistics()
            slots[index].statistics.establishedAt = establishedAt
        }
    }

    var slotsInUse: [UInt32] { all.map(\.id.slot) }

    var all: some Sequence<Connection> { slots.lazy.filter(\.exists) }
}
