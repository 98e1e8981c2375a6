package import AviaryWire
import DequeModule
import NIOCore
package import Zab

/// A complete server without I/O: the tree, sessions, watches and requests in flight.
///
/// A driver calls `receive` with what clients send, and `step` with events. Every entry point that
/// emits effects begins with `enter` and ends with `leave`; the methods between them use `now` and
/// `effects`.
package struct ServerCore: ~Copyable, Sendable {
    package let settings: ServerSettings
    package internal(set) var tree: DataTree
    package internal(set) var statistics = Statistics()
    package internal(set) var watches: WatchTable
    var connections = ConnectionTable()
    var sessions: SessionTracker
    var closedSessions = ClosedSessions()
    /// The zxid of the last closeSession in a full slice of session expiries. The next slice waits
    /// until it is applied.
    var expiryBarrier = Zxid.zero
    /// Sessions that may not reconnect here for now; tests use this to cut a client off.
    package var barred: Set<SessionID> = []
    var preparer: WritePreparer
    let authentication: Authentication
    let frames: FrameDecoder

    /// The current time, as last supplied by the driver.
    private(set) var now: Now
    /// The driver's effects between `enter` and `leave`; otherwise empty.
    var effects = StepEffects()

    /// The requests that are proposed but not yet committed, in order.
    var inFlight = Backlog<InFlight>()
    var entries = EntryPool()
    var lastProposed: Zxid
    var throttle: RequestThrottle
    var buffers: BufferLedger
    /// The tree limits that the other members have announced to this leader.
    var learnerTreeLimits: [ServerID: Int] = [:]
    var extensionSupport: ExtensionSupport
    var connectionThrottle: ConnectionThrottle
    var peer: QuorumPeer
    /// When the role last changed, or this server started; in monotonic milliseconds.
    package internal(set) var roleSince: Int64 = 0
    /// Whether applied transactions are live traffic, and not the history replayed during
    /// synchronization.
    var isInStep = false
    /// Reusable effect lists, one for each nested `drive`: a learner's request is proposed while
    /// the effect that delivers it is being executed.
    var spareEffects: [[QuorumPeer.Effect]] = []
    /// Requests forwarded to the leader, in order.
    var forwarded = ForwardedRequests()
    var learnerWindows: LearnerWindows
    /// The leader's tree, while its snapshot is being installed on disk.
    var incomingTree: DataTree?
    /// Up to this zxid a fuzzy snapshot may be ahead of the log, so digests are not checked.
    var foreignUntil = Zxid.zero
    /// This server has no leader and serves clients that only read (`readonlymode.enabled`).
    package internal(set) var isReadOnly = false
    /// When read-only mode starts, unless a leader is found first.
    var readOnlyFrom: Int64?
    /// The text of the configuration node, in an ensemble.
    var configuration: ByteString?
    /// Connections that have not sent a connect request, in arrival order.
    private var sessionless = Backlog<(due: Int64, id: ConnectionID)>()
    var snapshotPolicy: SnapshotPolicy
    var reaper: ContainerReaper
    var clientsAhead = ClientsAhead()
    var audits: AuditTracker
    var loginThrottle = LoginThrottle()
    var abandonedWatches = AbandonedWatches()
    var tenants: TenantTable
    /// Rate-limits digest mismatch notices. After one mismatch, every later digest differs too.
    var mismatchNotices = NoticePace(perMinute: 5)
    /// The rate limit on changes reported to the console; nil unless the console is observing
    /// changes.
    package var observedChanges: ObservedChanges?
    /// The tree's digest after every 128th transaction, the newest last.
    package var digests: [(zxid: Zxid, digest: UInt64)] { Array(recentDigests) }
    var recentDigests: Deque<(zxid: Zxid, digest: UInt64)> = []

    /// The work done for the requests of this socket read; see `ServerSettings.maximumTurnWork`.
    package internal(set) var turnWork = 0

    /// An existential forces the compiler to pass a core by address. Otherwise each call of a
    /// non-mutating method copies all 3 KB of it to the stack.
    private let isHandedOnByAddress: any Sendable = true

    // Reused so that a request allocates nothing.
    var events = WatchEvents()
    var firedSlots: [UInt32] = []
    /// The recipients of the events that `notifyOfEvents` has batched.
    var batchSlots: [UInt32] = []

    /// Whether the server is standalone or a member of an ensemble.
    package enum Standing: Sendable {
        case standalone
        case member(QuorumSettings, QuorumPeer.Recovered)
    }

    /// - Parameters:
    ///   - tree: the recovered tree; its sessions restart their timeouts.
    ///   - storedSupporters: the members known to support Keeper's extensions at the last stop.
    ///   - randomSeed: for the hash of watched paths and the snapshot schedule.
    package init(
        settings: ServerSettings, tree: consuming DataTree, authentication: Authentication,
        standing: Standing = .standalone, storedSupporters: [ServerID] = [], randomSeed: UInt64,
        at now: Now
    ) {
        self.settings = settings
        self.now = now
        self.authentication = authentication
        frames = FrameDecoder(maximumLength: settings.maximumFrameLength)
        throttle = RequestThrottle(settings)
        learnerWindows = LearnerWindows(limit: settings.learnerWindowBytes)
        buffers = BufferLedger(MemoryBudget(limitBytes: settings.memoryLimitBytes, settings))
        tenants = TenantTable(settings.tenants)
        extensionSupport = ExtensionSupport(settings.server, stored: storedSupporters)
        audits = AuditTracker(seed: randomSeed)
        watches = WatchTable(hashSeed: randomSeed)
        snapshotPolicy = SnapshotPolicy(settings: settings, seed: randomSeed)
        connectionThrottle = ConnectionThrottle(
            settings.connectionThrottle, seed: randomSeed, at: now)
        reaper = ContainerReaper(settings: settings, at: now)
        lastProposed = tree.lastProcessedZxid
        preparer = WritePreparer(
            settings, AccessControl(settings, authentication), digest: tree.digest)
        sessions = SessionTracker(
            server: settings.server, tickMilliseconds: settings.tickTimeMilliseconds, at: now)
        switch standing {
        case .standalone:
            peer = QuorumPeer(alone: settings.server, lastZxid: lastProposed)
            configuration = nil
        case .member(let quorum, let recovered):
            peer = QuorumPeer(quorum, recovered)
            // A fuzzy snapshot from an Apache leader may have arrived just before this server
            // stopped.
            foreignUntil = recovered.floor
            configuration = quorum.ensemble.text
        }
        self.tree = tree
    }

    /// Borrows the driver's effects until `leave`. Entry points do not call each other.
    @inline(__always)
    mutating func enter(_ output: inout StepEffects, at time: Now? = nil) {
        if let time { now = time }
        swap(&effects, &output)
    }

    @inline(__always)
    mutating func advance(to time: Now) { now = time }

    @inline(__always)
    mutating func leave(_ output: inout StepEffects) {
        shrinkListings()
        swap(&effects, &output)
    }

    // MARK: Events

    package enum Event: Sendable {
        case started
        /// Everything appended up to this zxid is durable.
        case persisted(Zxid)
        /// A requested snapshot is on disk, or has failed.
        case snapshotEnded
        /// Log syncs have stalled, or have resumed.
        case storageStalled
        case storageResumed
        case deadlinePassed
        /// An event for the quorum peer, from another server or the disk.
        case quorum(QuorumPeer.Event)
    }

    package mutating func step(_ event: Event, at now: Now, into output: inout StepEffects) {
        enter(&output, at: now)
        defer { leave(&output) }
        switch event {
        case .started:
            roleSince = now.monotonicMilliseconds
            describeEnsemble()
            awaitReadOnly()
            drive(.started)
        case .persisted(let zxid):
            drive(.persisted(zxid))
        case .snapshotEnded:
            snapshotPolicy.ended()
        case .storageStalled: sessions.pause()
        case .storageResumed: sessions.resume(at: now)
        case .quorum(let event):
            expectHandOver(before: event)
            drive(event)
        case .deadlinePassed:
            closeSessionless()
            sweepAbandonedWatches()
            sweepBacklogs()
            tree.freeDeletedNodes()
            resumeDelayed()
            if let due = peer.deadline, due.milliseconds <= now.monotonicMilliseconds {
                drive(.deadlinePassed)
                if isLeading { handOverIfRequested() }
            }
            reviewExtensions()
            if let readOnlyFrom, readOnlyFrom <= now.monotonicMilliseconds {
                beginReadOnly()
            }
            expireSessions()
            if isLeading { reap() }
            if isLeading { settleAudits() }
        }
        if learnerWindows.waitingCount > 0 { takeWaitingRequests() }
    }

    /// When the driver is to send `deadlinePassed`, in monotonic milliseconds.
    package var deadline: Int64 {
        let due = min(
            sessionless.first?.due ?? .max, peer.deadline?.milliseconds ?? .max,
            readOnlyFrom ?? .max, abandonedWatches.deadline, tenants.deadline, buffers.deadline,
            tree.unfreed.isEmpty ? .max : now.monotonicMilliseconds + 1)
        if isLeading {
            // Never return a time in the past: the reaper's deadline may have passed while it
            // waited for a commit, and `CoreTimer` would mistake the late timer for a process
            // pause.
            let reaping = reaper.deadline(applied: tree.lastProcessedZxid)
            return min(due, expiryDeadline, max(reaping, now.monotonicMilliseconds))
        }
        return makesLocalSessions ? min(due, expiryDeadline) : due
    }

    /// Requests a snapshot of the current tree, unless one is being written.
    package mutating func orderSnapshot(into output: inout StepEffects) {
        enter(&output)
        defer { leave(&output) }
        orderSnapshot(rollingLog: false)
    }

    mutating func orderSnapshot(rollingLog rollsLog: Bool) {
        // Without a leader the tree may hold uncommitted transactions, which must not be written to
        // a snapshot (the "dirty snapshot" problem in ZooKeeper's Leader.lead).
        guard peer.role != .looking, snapshotPolicy.begin() else { return }
        if rollsLog { effects.disk.append(.rollLog) }
        effects.disk.append(.writeSnapshot(tree.snapshot))
    }

    // MARK: Connections

    /// Registers a new client connection. Returns nil if there are too many connections, and the
    /// driver must drop it.
    package mutating func connect(
        from remote: RemoteAddress, at now: Now, into output: inout StepEffects
    ) -> ConnectionID? {
        enter(&output, at: now)
        defer { leave(&output) }
        if let end = connections.refusal(of: remote, settings) {
            statistics.connectionsRejected += 1
            effects.notices.append(
                .connectionEnded(EndedConnection(remote: remote, session: .none, end: end)))
            return nil
        }
        let id = connections.add(remote: remote, at: now)
        let due = now.monotonicMilliseconds + settings.sessionlessTimeoutMilliseconds
        sessionless.append((due: due, id: id))
        return id
    }

    /// Removes a closed connection. Its session lives on until it times out.
    ///
    /// - Parameter byClient: the client closed the connection, not the server.
    /// - Returns: a summary of the connection; nil if it is unknown.
    @discardableResult
    package mutating func disconnect(
        _ id: ConnectionID, byClient: Bool = true, into output: inout StepEffects
    ) -> FormerConnection? {
        enter(&output)
        defer { leave(&output) }
        guard connections.contains(id) else { return nil }
        let slot = id.slot
        let former = FormerConnection(connections[slot])
        let watched = connections[slot].watched
        tenants.release(connections[slot].membership)
        if connections[slot].session != .none {
            sessions.detach(connections[slot].session, from: id)
        }
        while throttle.popWaiting(on: &connections[slot]) != nil {}
        discardBuffers(of: slot)
        connections.remove(id)
        removeWatches(watched, ofDeparted: slot)
        // Source: NIOServerCnxn.handleFailedRead, ZooKeeper 3.9.5.
        if byClient && former.end == nil { statistics.connectionsDropped += 1 }
        releaseHeld()
        return former
    }

    private mutating func closeSessionless() {
        while let first = sessionless.first {
            let isWaiting =
                connections.contains(first.id) && connections[first.id.slot].phase == .new
            if isWaiting && first.due > now.monotonicMilliseconds { return }
            sessionless.popFirst()
            if isWaiting {
                statistics.sessionlessConnectionsExpired += 1
                let limit = settings.sessionlessTimeoutMilliseconds
                close(first.id.slot, .noSessionInTime(milliseconds: limit))
            }
        }
    }
}
