package import AviaryWire
import DequeModule
package import NIOCore
package import Zab

/// A whole server less the world: tree, sessions, watches, and what is on its way.
///
/// A driver calls `receive` with what clients send, and `step` with events. Every entry point that orders effects
/// begins with `enter` and ends with `leave`; the methods between them use `now` and `effects`.
package struct ServerCore: ~Copyable, Sendable {
    package let settings: ServerSettings
    package internal(set) var tree: DataTree
    package internal(set) var statistics = Statistics()
    package internal(set) var watches: WatchTable
    var connections = ConnectionTable()
    var sessions: SessionTracker
    var closedSessions = ClosedSessions()
    /// Sessions that cannot go on here for now: what a test asks for, to cut a client off.
    package var barred: Set<SessionID> = []
    var preparer: WritePreparer
    let authentication: Authentication
    let frames: FrameDecoder

    /// The time that the driver passed last.
    private(set) var now: Now
    /// The driver's, between `enter` and `leave`; otherwise empty.
    var effects = StepEffects()

    /// Proposed and not committed, in order.
    var inFlight = Backlog<InFlight>()
    var entries = EntryPool()
    var lastProposed: Zxid
    var throttle: RequestThrottle
    var connectionThrottle: ConnectionThrottle
    var peer: QuorumPeer
    /// When the role last changed, or this server started; in monotonic milliseconds.
    package internal(set) var roleSince: Int64 = 0
    /// Whether what is applied is news, and not the history that a role begins with.
    var isInStep = false
    /// Lists to be used again, as many as one order leads to another: a request that came from a
    /// learner is proposed while the order to look at it is carried out.
    var spareEffects: [[QuorumPeer.Effect]] = []
    /// What this server has given its leader, in order.
    var forwarded = ForwardedRequests()
    /// The leader's tree, while the disk takes it over.
    var incomingTree: DataTree?
    /// Up to here the tree may be ahead of the transactions, so that their digests tell nothing.
    var foreignUntil = Zxid.zero
    /// This server has no leader and serves clients that only read (`readonlymode.enabled`).
    package internal(set) var isReadOnly = false
    /// When it begins to, unless a leader is found.
    var readOnlyFrom: Int64?
    /// The text of the configuration node, in an ensemble.
    var configuration: ByteString?
    /// Connections that have not asked for a session, in the order they came.
    private var sessionless = Backlog<(due: Int64, id: ConnectionID)>()
    var snapshotPolicy: SnapshotPolicy
    var reaper: ContainerReaper
    var clientsAhead = ClientsAhead()
    var audits: AuditTracker
    var loginThrottle = LoginThrottle()
    var abandonedWatches = AbandonedWatches()
    var tenants: TenantTable
    /// After one mismatch, every later digest differs too.
    var mismatchNotices = NoticePace(perMinute: 5)
    /// Nil unless somebody looks at the console.
    package var observedChanges: ObservedChanges?
    /// The tree's digest after every 128th transaction, the newest last.
    package var digests: [(zxid: Zxid, digest: UInt64)] { Array(recentDigests) }
    var recentDigests: Deque<(zxid: Zxid, digest: UInt64)> = []

    /// What the requests of this socket read have cost; see `ServerSettings.maximumTurnWork`.
    package internal(set) var turnWork = 0

    /// Of a type that has no fixed size in registers, so that the compiler hands a core on by its
    /// address. Else each call of a method that changes nothing copies all of it, 3 KB, to the stack.
    private let isHandedOnByAddress: any Sendable = true

    // Reused so that a request allocates nothing.
    var events = WatchEvents()
    var firedSlots: [UInt32] = []

    /// Whether a server is an ensemble by itself.
    package enum Standing: Sendable {
        case standalone
        case member(QuorumSettings, QuorumPeer.Recovered)
    }

    /// - Parameters:
    ///   - tree: as recovered; sessions in it get their full timeout anew.
    ///   - randomSeed: for the hash of watched paths and for when snapshots are due.
    package init(
        settings: ServerSettings, tree: consuming DataTree, authentication: Authentication,
        standing: Standing = .standalone, randomSeed: UInt64, at now: Now
    ) {
        self.settings = settings
        self.now = now
        self.authentication = authentication
        frames = FrameDecoder(maximumLength: settings.maximumFrameLength)
        throttle = RequestThrottle(settings)
        tenants = TenantTable(settings.tenants)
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
            // A snapshot of an Apache leader may have come shortly before this server stopped.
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
    mutating func leave(_ output: inout StepEffects) { swap(&effects, &output) }

    // MARK: Events

    package enum Event: Sendable {
        case started
        /// Everything appended up to here will outlive a crash.
        case persisted(Zxid)
        /// A snapshot that was ordered is on disk, or has failed.
        case snapshotEnded
        /// What is appended does not become durable for now, and then does again.
        case storageStalled
        case storageResumed
        case deadlinePassed
        /// What the other servers and the disk tell the quorum peer.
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
        case .quorum(let event): drive(event)
        case .deadlinePassed:
            closeSessionless()
            sweepAbandonedWatches()
            tree.freeDeletedNodes()
            resumeDelayed()
            if let due = peer.deadline, due.milliseconds <= now.monotonicMilliseconds {
                drive(.deadlinePassed)
                if isLeading { handOverIfRequested() }
            }
            if let readOnlyFrom, readOnlyFrom <= now.monotonicMilliseconds {
                beginReadOnly()
            }
            for id in sessions.expired(at: now) { expire(id) }
            if isLeading { reap() }
            if isLeading { settleAudits() }
        }
    }

    /// When the driver is to send `deadlinePassed`, in monotonic milliseconds.
    package var deadline: Int64 {
        let due = min(
            sessionless.first?.due ?? .max, peer.deadline?.milliseconds ?? .max,
            readOnlyFrom ?? .max, abandonedWatches.deadline, tenants.deadline,
            tree.unfreed.isEmpty ? .max : now.monotonicMilliseconds + 1)
        if isLeading { return min(due, sessions.deadline ?? .max, reaper.deadline) }
        return makesLocalSessions ? min(due, sessions.deadline ?? .max) : due
    }

    /// Orders a snapshot of the tree as it is now, unless one is being written.
    package mutating func orderSnapshot(into output: inout StepEffects) {
        enter(&output)
        defer { leave(&output) }
        orderSnapshot(rollingLog: false)
    }

    mutating func orderSnapshot(rollingLog rollsLog: Bool) {
        // What is not decided is not to outlive this server's part in it (the dirty snapshot of
        // ZooKeeper's Leader.lead).
        guard peer.role != .looking, snapshotPolicy.begin() else { return }
        if rollsLog { effects.disk.append(.rollLog) }
        effects.disk.append(.writeSnapshot(tree.snapshot))
    }

    // MARK: Connections

    /// A client has connected. Nil if there are too many connections, and it is to be dropped.
    package mutating func connect(
        from remote: RemoteAddress, at now: Now, into output: inout StepEffects
    ) -> ConnectionID? {
        enter(&output, at: now)
        defer { leave(&output) }
        if let end = refusal(of: remote) {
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

    /// Nil if one more client may come from there.
    private func refusal(of remote: RemoteAddress) -> ConnectionEnd? {
        let limit = settings.maxClientCnxns
        if limit > 0 && connections.count(from: remote.host) >= limit {
            return .tooManyOfAddress(limit: limit)
        }
        let limitOfAll = settings.maxCnxns
        return limitOfAll > 0 && connections.count >= limitOfAll
            ? .tooMany(limit: limitOfAll) : nil
    }

    /// The connection is no more. Its session lives on until it times out.
    ///
    /// - Parameter byClient: the client has gone, and was not sent away.
    /// - Returns: what it was; nil if it is not known.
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
        connections.remove(id)
        removeWatches(watched, ofDeparted: slot)
        // Source: NIOServerCnxn.handleFailedRead, ZooKeeper 3.9.5.
        if byClient && former.end == nil { statistics.connectionsDropped += 1 }
        releaseHeld()
        return former
    }

    /// What is to be sent to a client now, and how its connection goes on after it.
    package mutating func takeOutbox(of id: ConnectionID, at now: Now) -> Outbox {
        self.now = now
        guard connections.contains(id) else { return Outbox(bytes: ByteBuffer(), next: .close) }
        var bytes = ByteBuffer()
        swap(&bytes, &connections[id.slot].outbox)
        connections[id.slot].isListed = false
        let isClosing = connections[id.slot].phase == .closing
        return Outbox(bytes: bytes, next: isClosing ? .close : next(on: id.slot))
    }

    package struct Outbox: Sendable {
        package enum Next: Sendable {
            case read
            /// Frames that were received already are to be handed in again, once the client has
            /// taken these bytes.
            case takeMore
            /// Nothing is read until there is an outbox to take again.
            case wait
            case close
        }

        package let bytes: ByteBuffer
        package let next: Next
    }

    /// Whether a connection's outbox is still to be taken.
    package func isListed(_ id: ConnectionID) -> Bool {
        connections.contains(id) && connections[id.slot].isListed
    }

    /// Notes that a connection has something for the driver to do.
    mutating func list(_ slot: UInt32) {
        if connections[slot].isListed { return }
        connections[slot].isListed = true
        effects.clients.append(connections[slot].id)
    }

    /// Ends a connection when what is in its outbox is sent.
    mutating func close(_ slot: UInt32, _ end: ConnectionEnd) {
        if connections[slot].end == nil {
            connections[slot].end = end
            if !end.isOrdinary {
                effects.notices.append(.connectionEnded(connections[slot].ended(end)))
            }
        }
        connections[slot].phase = .closing
        list(slot)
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
