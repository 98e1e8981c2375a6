import AviaryConfiguration
import AviaryCore
import AviarySystem
import AviaryWire
import Logging
import NIOCore
import NIOPosix
import Synchronization
import Zab

/// Runs one `ServerCore` against the real world. `enter` and `receive` are the only ways in, from
/// any thread.
///
/// Two things here keep the order that clients see. Effects go into their queues before the lock is
/// let go, else two threads could carry them out in the wrong order. And each connection has one
/// outbox for replies and events alike, emptied only by its own loop: a client never sees new data
/// before the event that announces it.
final class Host: Sendable {
    struct State: ~Copyable {
        var core: ServerCore
        var effects = StepEffects()
        /// Whether loop 0 is about to take the orders for the log thread, and those for the links. They gather in
        /// `effects` until then.
        var isDiskDue = false
        var arePeersDue = false
        /// For each loop, the connections whose outboxes it is to empty.
        var listed: [[ConnectionID]]
        /// The loop of each connection, by slot.
        var loops: [UInt8] = []
        var timerDue: Int64?
        /// The last deadline was given more time.
        var hasWaited = false
        var isStopped = false
        /// How long this process was held up, each time that it was for a second at least.
        var pauses = Distribution()
    }

    /// What the log thread takes. It has a lock of its own, so that the thread never waits for the
    /// core; only loop 0 puts orders in, which keeps them in order.
    private struct DiskQueue: Sendable {
        /// In the lists in which they came, since joining those would copy each.
        var orders: [[StepEffects.Disk]] = []
        /// When the first of them came, in monotonic milliseconds.
        var since: Int64 = 0
        var isThreadBusy = false
        var isStopped = false
    }

    let state: Mutex<State>
    private let diskQueue = Mutex(DiskQueue())
    let loops: [any EventLoop]
    private let clients: [NIOLoopBoundBox<LoopClients>]
    private let disk: DiskThreads
    let learnerQueues = LearnerQueues()
    private let ports = Mutex(PortStatistics())
    /// The links to the other servers, on loop 0; nil in a standalone server.
    let links: NIOLoopBoundBox<PeerLinks?>
    let logger: Logger
    /// Locked only when there is something to say.
    private let clientReports: Mutex<ClientReports>
    let auditLog: AuditLog?
    /// See `Monitor.observeChanges`.
    let treeObserver = Mutex<(any TreeObserver)?>(nil)
    private let voterNotices = Mutex(NoticePace(perMinute: 1))
    private let lastWaiting = Mutex<QuorumPeer.Waiting?>(nil)
    private let lastLoss = Mutex<Zxid?>(nil)
    private let leaderRefusal = Mutex(false)
    /// What to do when this server must not go on.
    private let failed: @Sendable (LaunchError) -> Void

    init(
        core: consuming sending ServerCore, loops: [any EventLoop], disk: DiskThreads,
        logger: Logger, reports: ClientReports = ClientReports(),
        auditLog: AuditLog? = nil,
        failed: @escaping @Sendable (LaunchError) -> Void
    ) {
        clientReports = Mutex(reports)
        self.auditLog = auditLog
        precondition(loops.count <= Int(UInt8.max), "a loop's number is kept in a byte")
        self.loops = loops
        self.disk = disk
        self.logger = logger
        self.failed = failed
        links = NIOLoopBoundBox.makeEmptyBox(valueType: PeerLinks.self, eventLoop: loops[0])
        clients = loops.map { loop in
            NIOLoopBoundBox.makeBoxSendingValue(LoopClients(), eventLoop: loop)
        }
        state = Mutex(
            State(core: core, listed: [[ConnectionID]](repeating: [], count: loops.count)))
    }

    /// Stops timers and the log thread's work; what is on disk stays as it is.
    func stop() {
        state.withLock { $0.isStopped = true }
        diskQueue.withLock { $0.isStopped = true }
    }

    // MARK: Entering

    /// Does something with the core, and then has its effects carried out.
    func enter<Result>(
        _ body: (inout ServerCore, inout StepEffects, Now) -> Result
    ) -> Result {
        var wakeUps = WakeUps()
        let result = state.withLock { state in
            let result = body(&state.core, &state.effects, Clock.now)
            file(&state, &wakeUps)
            return result
        }
        carryOut(wakeUps)
        return result
    }

    /// Passes on what a socket read brought.
    ///
    /// - Returns: what is to be sent at once, and the work that it took.
    func receive(_ input: inout ByteBuffer, on id: ConnectionID) -> (
        outbox: ServerCore.Outbox, work: Int
    ) {
        var wakeUps = WakeUps()
        let turn = state.withLock { state in
            let now = Clock.now
            state.core.receive(&input, on: id, at: now, into: &state.effects)
            let outbox = state.core.takeOutbox(of: id, at: now)
            file(&state, &wakeUps)
            return (outbox: outbox, work: state.core.turnWork)
        }
        carryOut(wakeUps)
        return turn
    }

    /// What is to be sent to a client that takes it again.
    func takeOutbox(of id: ConnectionID) -> ServerCore.Outbox {
        state.withLock { $0.core.takeOutbox(of: id, at: Clock.now) }
    }

    /// Nil if the connection is one too many.
    func connect(
        _ client: ClientConnectionHandler, from remote: RemoteAddress, on loop: any EventLoop
    ) -> ConnectionID? {
        guard let number = loops.firstIndex(where: { $0 === loop }),
            let id = connect(from: remote, onLoop: number)
        else { return nil }
        clients[number].value.add(client, at: id)
        logger.debug("client connected", metadata: ["remote": "\(remote.text)"])
        return id
    }

    /// A client without a socket has its replies on the first loop.
    func connect(
        _ client: InProcessClient, from remote: RemoteAddress, as identities: [Identity]
    ) -> ConnectionID? {
        guard let id = connect(from: remote, onLoop: 0) else { return nil }
        state.withLock { $0.core.identify(id, as: identities) }
        clients[0].value.add(client, at: id)
        return id
    }

    private func connect(from remote: RemoteAddress, onLoop number: Int) -> ConnectionID? {
        var wakeUps = WakeUps()
        let id = state.withLock { state -> ConnectionID? in
            if state.isStopped { return nil }
            let id = state.core.connect(from: remote, at: Clock.now, into: &state.effects)
            if let id {
                while state.loops.count <= Int(id.slot) { state.loops.append(0) }
                state.loops[Int(id.slot)] = UInt8(number)
            }
            file(&state, &wakeUps)
            return id
        }
        carryOut(wakeUps)
        return id
    }

    /// The connection is encrypted, and its client has shown this certificate, if any.
    func secured(_ id: ConnectionID, certificate name: ByteString?) {
        state.withLock { $0.core.secured(id, certificate: name) }
    }

    /// Reports a connection that came to nothing before it reached the core.
    ///
    /// - Parameter kind: of each a few are reported in a minute.
    func report(_ kind: String, of remote: RemoteAddress, _ message: String) {
        let now = Clock.now.monotonicMilliseconds
        clientReports.withLock { $0.log(kind, message, of: remote, to: logger, at: now) }
    }

    /// - Parameter byClient: the client has gone, and was not sent away.
    func disconnect(_ id: ConnectionID, byClient: Bool, on loop: any EventLoop) {
        if let number = loops.firstIndex(where: { $0 === loop }) {
            clients[number].value.remove(id)
        }
        let former = enter { core, effects, _ in
            core.disconnect(id, byClient: byClient, into: &effects)
        }
        guard let former, logger.logLevel <= .debug else { return }
        let reason = former.end?.kind ?? (byClient ? "the client has gone" : "answered")
        logger.debug(
            "client disconnected",
            metadata: [
                "remote": "\(former.remote.text)", "session": "\(former.session)",
                "requests": "\(former.received)", "reason": "\(reason)",
            ])
    }

    var droppedAuditLines: Int? { auditLog?.droppedCount }

    /// See `ServerCore.admit`.
    func admit(_ attempt: LoginAttempt, isCorrect: Bool) -> Bool {
        enter { core, effects, now in
            core.admit(attempt, isCorrect: isCorrect, at: now, into: &effects)
        }
    }

    func countRefusedCredential() { enter { core, _, _ in core.countRefusedCredential() } }

    /// A new reason is logged at once, and a lasting one now and then.
    func admitsNotice(of waiting: QuorumPeer.Waiting) -> Bool {
        let isNew = lastWaiting.withLock { exchange(&$0, with: waiting) } != waiting
        return admitsNoticeOfVoters() || isNew
    }

    func admitsNoticeOfVoters() -> Bool {
        voterNotices.withLock { $0.admits(at: Clock.now.monotonicMilliseconds) }
    }

    /// To be called now and then.
    func reportHeldBack() {
        clientReports.withLock { $0.logHeldBack(to: logger, at: Clock.now.monotonicMilliseconds) }
    }

    /// The log thread asks for what has gathered. Nil when there is nothing: then the next order
    /// wakes it again.
    ///
    /// - Returns: the orders, and since when the first of them has waited.
    func takeDiskOrders() -> ([[StepEffects.Disk]], since: Int64)? {
        diskQueue.withLock { queue in
            if queue.orders.isEmpty || queue.isStopped {
                queue.isThreadBusy = false
                return nil
            }
            var orders: [[StepEffects.Disk]] = []
            swap(&orders, &queue.orders)
            return (orders, queue.since)
        }
    }

    /// The log thread has made everything up to here durable. A loop tells the core: it has to be
    /// woken for the replies anyway, and two threads that both work in the core would only wait for
    /// each other.
    func persisted(_ zxid: Zxid) {
        loops[0].execute {
            self.enter { core, effects, now in
                core.step(.persisted(zxid), at: now, into: &effects)
            }
        }
    }

    /// Writes cannot be made durable for now, or can again.
    func storage(isStalled: Bool) {
        enter { core, effects, now in
            core.step(isStalled ? .storageStalled : .storageResumed, at: now, into: &effects)
        }
    }

    var isStopped: Bool { diskQueue.withLock { $0.isStopped } }

    var pauses: Distribution { state.withLock { $0.pauses } }

    /// The end of this server's log when it last won an election that may have lost writes.
    var possibleLoss: Zxid? { lastLoss.withLock { $0 } }

    /// Whether this member has refused a leader that lacks committed transactions, and has had no role since.
    var hasRefusedLeader: Bool { leaderRefusal.withLock { $0 } }

    var diskStatistics: DiskStatistics { disk.statistics }
    var isLogWritable: Bool { disk.isLogWritable }
    var isDataDirWritable: Bool { disk.isDataDirWritable }

    var portStatistics: PortStatistics { ports.withLock { $0 } }

    func count(_ change: (inout PortStatistics) -> Void) { ports.withLock { change(&$0) } }

    func resetStatistics() {
        enter { core, _, _ in core.resetStatistics() }
        state.withLock { $0.pauses = Distribution() }
        lastLoss.withLock { $0 = nil }
        learnerQueues.reset()
        ports.withLock { $0.reset() }
        disk.resetStatistics()
    }

    /// Breaks all client connections, without a word.
    func resetConnections() async {
        for (loop, clients) in zip(loops, clients) {
            do {
                try await loop.submit { clients.value.resetAll() }.get()
            } catch {
                logger.debug("resetting connections failed", metadata: ["error": "\(error)"])
            }
        }
    }

    // MARK: Effects

    /// What is left to do after the lock is let go.
    private struct WakeUps {
        var loops: [Int] = []
        var showsDisk = false
        var showsPeers = false
        var timer: Int64?
        var notices: [StepEffects.Notice] = []
    }

    /// Under the lock: puts the effects into their queues.
    private func file(_ state: inout State, _ wakeUps: inout WakeUps) {
        if !state.effects.disk.isEmpty, !state.isDiskDue {
            state.isDiskDue = true
            wakeUps.showsDisk = true
        }
        if !state.effects.peers.isEmpty, !state.arePeersDue {
            state.arePeersDue = true
            wakeUps.showsPeers = true
        }
        for id in state.effects.clients where state.core.isListed(id) {
            let loop = Int(state.loops[Int(id.slot)])
            if state.listed[loop].isEmpty { wakeUps.loops.append(loop) }
            state.listed[loop].append(id)
        }
        state.effects.clients.removeAllForReuse()
        if !state.effects.notices.isEmpty { swap(&wakeUps.notices, &state.effects.notices) }
        let deadline = state.core.deadline
        if deadline < state.timerDue ?? .max, !state.isStopped {
            state.timerDue = deadline
            wakeUps.timer = deadline
        }
    }

    private func carryOut(_ wakeUps: WakeUps) {
        if wakeUps.showsPeers { loops[0].execute { self.carryOutPeerOrders() } }
        if wakeUps.showsDisk { loops[0].execute { self.showDiskOrders() } }
        for loop in wakeUps.loops {
            loops[loop].execute { self.emptyOutboxes(ofLoop: loop) }
        }
        if let due = wakeUps.timer { scheduleTimer(due) }
        for notice in wakeUps.notices { tell(notice) }
    }

    private func tell(_ notice: StepEffects.Notice) {
        switch notice {
        case .digestMismatch(let zxid):
            logger.error(
                "digest mismatch: the tree differs from the leader's at this zxid; compare it with the other servers",
                metadata: ["zxid": "\(zxid)"])
        case .quotaExceeded(let excess):
            logger.warning(
                "quota exceeded",
                metadata: [
                    "path": "\(excess.root)", "limit": "\(excess.limit.rawValue)",
                    "allowed": "\(excess.allowed)", "wanted": "\(excess.wanted)",
                ])
        case .sequenceNumbers(let parent, 0):
            logger.warning(
                "sequential creates are refused, as their parent's sequence counter is exhausted; replace it",
                metadata: ["path": "\(parent)"])
        case .sequenceNumbers(let parent, let left):
            logger.warning(
                "a parent is running out of sequence numbers; replace it in time",
                metadata: ["path": "\(parent)", "left": "\(left)"])
        case .connectionEnded(let ended):
            let now = Clock.now.monotonicMilliseconds
            clientReports.withLock { $0.log(ended, to: logger, at: now) }
        case .sessionExpired(let session, let timeout):
            let now = Clock.now.monotonicMilliseconds
            clientReports.withLock {
                $0.logExpiry(of: session, timeoutMilliseconds: timeout, to: logger, at: now)
            }
        case .audited(let entry): auditLog?.write(entry, for: self)
        case .loginFailed(let attempt, let isThrottled):
            let user = attempt.user.bytes.isEmpty ? "" : ", user: \(attempt.user)"
            report(
                isThrottled ? "logins throttled" : "authentication failed", of: attempt.remote,
                "Authentication failed for scheme: \(attempt.scheme)\(user)"
                    + (isThrottled ? "; throttled after too many failures from this address" : ""))
        case .treeChanged(let type, let path, let zxid, let audience):
            treeObserver.withLock { $0 }?.treeChanged(type, path, zxid, audience)
        case .kerberosToken(let id): checkKerberosToken(of: id)
        case .roleChanged(let role):
            if role != .looking { leaderRefusal.withLock { $0 = false } }
            tell(role)
        case .quorum(let report):
            if case .writesMayBeLost(let last, _) = report { lastLoss.withLock { $0 = last } }
            if case .resigned(.committedMissing) = report { leaderRefusal.withLock { $0 = true } }
            logger.log(report, dataArguments: disk.dataArguments)
        case .readOnlyBegun: logger.notice("serving in read-only mode until there is a quorum")
        case .unreadableTransaction(let zxid, let error):
            failed(
                LaunchError(
                    message:
                        "the leader's transaction \(zxid) cannot be read (\(error.words)); it may be of "
                        + "a later version, so upgrade this server", exitCode: 1))
        }
    }

    /// Hands the log thread what has gathered, and wakes it if it is idle.
    ///
    /// This runs when the loop has read every socket that was ready: the writes of all of them go
    /// into one sync.
    private func showDiskOrders() {
        var orders: [StepEffects.Disk] = []
        state.withLock { state in
            swap(&orders, &state.effects.disk)
            state.isDiskDue = false
        }
        let now = Clock.now.monotonicMilliseconds
        let wasIdle = diskQueue.withLock { queue in
            if queue.orders.isEmpty { queue.since = now }
            queue.orders.append(orders)
            let wasIdle = !queue.isThreadBusy
            queue.isThreadBusy = true
            return wasIdle
        }
        if wasIdle { disk.wake(self) }
    }

    /// On the loop: sends what the outboxes hold, all taken in one hold of the lock. What a client
    /// does not take stays in its outbox, which the core bounds, until the client can be written to.
    private func emptyOutboxes(ofLoop loop: Int) {
        let clients = clients[loop].value
        let outboxes = state.withLock { state in
            var listed: [ConnectionID] = []
            swap(&listed, &state.listed[loop])
            let now = Clock.now
            return listed.compactMap { id -> (ConnectionID, ServerCore.Outbox)? in
                guard clients.isWritable(id), state.core.isListed(id) else { return nil }
                return (id, state.core.takeOutbox(of: id, at: now))
            }
        }
        for (id, outbox) in outboxes { clients.send(outbox, to: id) }
    }

    // MARK: The timer

    private func scheduleTimer(_ due: Int64) {
        // NIO runs all tasks that are due before it polls, so overdue slices of work would starve the sockets.
        let delay = max(1, due - Clock.now.monotonicMilliseconds)
        loops[0].scheduleTask(in: .milliseconds(delay)) { self.timerFired() }
    }

    private static let lateMilliseconds: Int64 = 500
    private static let graceMilliseconds: Int64 = 200
    /// Source: JvmPauseMonitor, ZooKeeper 3.9.5.
    private static let pauseMilliseconds: Int64 = 1000

    private func timerFired() {
        let now = Clock.now.monotonicMilliseconds
        let (isStopped, isLate) = state.withLock { state in
            let late = now - (state.timerDue ?? now)
            let isLate = late > Self.lateMilliseconds && !state.hasWaited
            if isLate && late >= Self.pauseMilliseconds { state.pauses.add(late) }
            state.hasWaited = isLate
            state.timerDue = isLate ? now + Self.graceMilliseconds : nil
            return (state.isStopped, isLate)
        }
        if isStopped { return }
        if isLate {
            // The process was stopped, or starved. What clients sent meanwhile is heard first, or
            // their sessions would expire while their pings lie in the sockets.
            logger.warning("the server was paused; delaying session expiry")
            return scheduleTimer(now + Self.graceMilliseconds)
        }
        enter { core, effects, now in core.step(.deadlinePassed, at: now, into: &effects) }
    }
}
