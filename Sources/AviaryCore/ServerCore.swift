package import AviaryWire
import DequeModule
import NIOCore
package import Zab

/// A complete server without I/O. It routes requests between the parts that own the state:
/// `ConnectionTable`, `Authenticator`, `SessionLifecycle`, `WritePipeline`, `QuorumPeer` and `Database`.
///
/// A driver calls `receive` with what clients send, and `step` with events. Every entry point that
/// emits effects begins with `enter` and ends with `leave`; the methods between them use `context`.
package struct ServerCore: ~Copyable, Sendable {
    package let settings: ServerSettings
    var context: StepContext
    var database: Database
    var connections: ConnectionTable
    var sessions: SessionLifecycle
    var holder = ConnectionHolder()
    var sessionEnding: SessionEnding?
    /// If this server runs standalone on a member's data: the zxid after which that member's ensemble
    /// may have committed writes.
    package var standaloneLossPoint: Zxid?
    var pipeline: WritePipeline
    var authenticator: Authenticator
    var learnerTreeLimits = LearnerTreeLimits()
    var extensionSupport: ExtensionSupport
    var peer: QuorumPeer
    /// When the role last changed, or this server started; in monotonic milliseconds.
    package internal(set) var roleSince: Int64 = 0
    /// Whether applied transactions are live traffic, and not the history replayed during
    /// synchronization.
    var isInStep = false
    /// Whether this server's log cannot be written, or its sync hangs.
    var isStorageStalled = false
    /// Reusable effect lists, one for each nested `drive`: a learner's request is proposed while
    /// the effect that delivers it is being executed.
    var spareEffects: [[QuorumPeer.Effect]] = []
    /// Requests forwarded to the leader, in order.
    var forwarded = ForwardedRequests()
    var learnerWindows: LearnerWindows
    /// For the requests that learners forward.
    var identityMemo = IdentityMemo()
    /// The leader's tree, while its snapshot is being installed on disk.
    var incomingTree: DataTree?
    /// This server has no leader and serves clients that only read (`readonlymode.enabled`).
    package internal(set) var isReadOnly = false
    /// Whether only the superuser gets a session until a new tree has its first ACLs.
    package var awaitsInitialTree = false
    /// When read-only mode starts, unless a leader is found first.
    var readOnlyFrom: Int64?
    /// The text of the configuration node, in an ensemble.
    var configuration: ByteString?
    /// The settings node as it was last read from a loaded tree.
    var settingsNode: (data: [UInt8], zxid: Zxid) = ([], .zero)
    /// The identities of the last forwarded request that was not blocked. The next usually has the same.
    var admittedIdentities: [Identity] = []
    var snapshotPolicy: SnapshotPolicy
    var reaper: ContainerReaper
    var audits: AuditTracker
    var drainStage: DrainStage?
    var feedSync = FeedSync()
    /// An existential forces the compiler to pass a core by address. Otherwise each call of a
    /// non-mutating method copies all 3 KB of it to the stack.
    private let isHandedOnByAddress: any Sendable = true

    /// Whether the server is standalone or a member of an ensemble.
    package enum Topology: Sendable {
        case standalone
        case member(QuorumSettings, QuorumPeer.Recovered)
    }

    /// - Parameters:
    ///   - tree: the recovered tree; its sessions restart their timeouts.
    ///   - storedSupporters: the members known to support Keeper's extensions at the last stop.
    ///   - randomSeed: for the hash of watched paths and the snapshot schedule.
    ///   - sessionIDKey: for drawing session ids. It must be new at each start, and must not follow
    ///     from `randomSeed`, whose effects clients can observe.
    package init(
        settings: ServerSettings, tree: consuming DataTree, authentication: Authentication,
        topology: Topology = .standalone, storedSupporters: [ServerID] = [], randomSeed: UInt64,
        sessionIDKey: SipHashKey, at now: Now
    ) {
        self.settings = settings
        context = StepContext(
            settings: settings, now: now, load: LoadMeter(settings, seed: randomSeed))
        let access = AccessControl(settings, authentication)
        pipeline = WritePipeline(settings, access, for: tree)
        database = Database(tree, access, hashSeed: randomSeed)
        connections = ConnectionTable(settings)
        let isMember = if case .member = topology { true } else { false }
        sessions = SessionLifecycle(
            settings, authentication.sessionPasswords, isMember: isMember, idKey: sessionIDKey,
            seed: randomSeed, at: now)
        authenticator = Authenticator(authentication, settings)
        learnerWindows = LearnerWindows(limit: settings.learnerWindowBytes)
        extensionSupport = ExtensionSupport(settings.server, stored: storedSupporters)
        audits = AuditTracker(seed: randomSeed)
        snapshotPolicy = SnapshotPolicy(settings: settings, seed: randomSeed)
        reaper = ContainerReaper(settings: settings, at: now)
        switch topology {
        case .standalone:
            peer = QuorumPeer(alone: settings.server, lastZxid: pipeline.lastProposed)
            configuration = nil
        case .member(var quorum, let recovered):
            // A successor would have to disconnect its clients.
            if !settings.leaderServes { quorum.priorities = LeaderPriorities() }
            peer = QuorumPeer(quorum, recovered)
            // A fuzzy snapshot from an Apache leader may have arrived just before this server
            // stopped.
            database.foreignUntil = recovered.floor
            configuration = quorum.ensemble.text
        }
        updateCeiling()
        updateAnnouncement()
    }

    package var tree: DataTree { @inline(__always) _read { yield database.tree } }
    var now: Now { context.now }
    /// The work done in a connection's last turn; see `ServerSettings.maximumTurnWork`.
    package var turnWork: Int { context.turnWork }
    /// The number of bytes that take one unit of work to copy.
    package static var bytesPerWork: Int { StepContext.bytesPerWork }

    /// Borrows the driver's effects until `leave`. Entry points do not call each other.
    @inline(__always)
    mutating func enter(_ output: inout StepEffects, at time: Now? = nil) {
        if let time { context.now = time }
        swap(&context.effects, &output)
    }

    @inline(__always)
    mutating func leave(_ output: inout StepEffects) {
        shrinkListings()
        swap(&context.effects, &output)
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
        let wasServing = isInStep

        switch event {
        case .started:
            roleSince = now.monotonicMilliseconds
            describeEnsemble()
            awaitReadOnly()
            drive(.started)
        case .persisted(let zxid):
            context.load.syncs.notePersisted(zxid, at: now.monotonicMilliseconds)
            drive(.persisted(zxid))
        case .snapshotEnded:
            snapshotPolicy.ended()
        case .storageStalled:
            isStorageStalled = true
            if !holder.isEmpty, holder.stage == .waiting { abandonClients(.diskFailed) }
        case .storageResumed: isStorageStalled = false
        case .quorum(let event):
            expectHandOver(before: event)
            drive(event)
        case .deadlinePassed: deadlinePassed()
        }

        // These propose, so they come after the peer's effects, which they would otherwise overtake.
        // A new leader first tells its learners that it serves, and proposes in a later step.
        reviewExpiryPause()
        if isSessionEndingDue, wasServing { continueEndingSessions() }
        if holder.stage == .settled, wasServing { resumeHeld() }
        if learnerWindows.waitingCount > 0 { takeWaitingRequests() }
    }

    /// One timer serves all deadlines, so each part checks whether its own has passed.
    private mutating func deadlinePassed() {
        holder.closeOverdue(peer, &connections, &context)
        connections.closeSessionless(&context)
        database.sweepAbandonedWatches(&connections, &context)
        connections.sweepBacklogs(&context)
        database.tree.freeDeletedNodes()
        connections.resumeDelayed(&context)
        recountWatches()

        // The role may change here, which decides what the rest may do.
        if let due = peer.deadline, due.milliseconds <= now.monotonicMilliseconds {
            drive(.deadlinePassed)
            if isLeading { handOverIfRequested() }
        }
        reviewExtensions()
        if let readOnlyFrom, readOnlyFrom <= now.monotonicMilliseconds { beginReadOnly() }

        // Each of these may use up the epoch's zxids, and so end the leadership.
        reviewExpiryPause()
        expireSessions()
        if isLeading { reap() }
        if isLeading { settleAudits() }
    }

    /// When the driver is to send `deadlinePassed`, in monotonic milliseconds.
    package var deadline: Int64 {
        // Work that is done in slices goes on at once.
        let hasSliceLeft = !tree.unfreed.isEmpty || holder.stage == .settled || isSessionEndingDue
        let soon = hasSliceLeft || isRecountingWatches ? now.monotonicMilliseconds + 1 : .max
        let quorum = min(
            min(peer.deadline?.milliseconds ?? .max, readOnlyFrom ?? .max), holdDeadline)
        let due = min(
            min(connections.deadline, database.abandonedWatches.deadline), min(quorum, soon))

        // A leader expires all sessions, and any other member only its local ones.
        let expiryDeadline = sessions.expiryDeadline(applied: tree.lastProcessedZxid, at: now)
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
        endRun()
        // Without a leader the tree may hold uncommitted transactions, which must not be written to
        // a snapshot (the "dirty snapshot" problem in ZooKeeper's Leader.lead).
        guard peer.role != .looking, snapshotPolicy.begin() else { return }
        if rollsLog { context.effects.disk.append(.rollLog) }
        context.effects.disk.append(.writeSnapshot(tree.snapshot))
    }

    // MARK: Connections

    /// Registers a new client connection. Returns nil if there are too many connections, and the
    /// driver must drop it.
    package mutating func connect(
        from remote: RemoteAddress, at now: Now, into output: inout StepEffects
    ) -> ConnectionID? {
        enter(&output, at: now)
        defer { leave(&output) }
        return connections.connect(from: remote, &context)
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
        if connections[slot].session != .none {
            sessions.detach(connections[slot].session, from: id)
        }
        if connections[slot].phase == .ending, tree.sessions[former.session] != nil {
            holder.closing.insert(former.session)
        }
        connections.remove(id, &context)
        database.removeWatches(watched, ofDeparted: slot, &connections, &context)
        // Source: NIOServerCnxn.handleFailedRead, ZooKeeper 3.9.5.
        if byClient && former.end == nil { context.statistics.connectionsDropped += 1 }
        return former
    }
}
