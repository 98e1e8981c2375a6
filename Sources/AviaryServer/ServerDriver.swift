import AviaryConfiguration
import AviaryCore
import AviarySystem
import AviaryWire
import Logging
import NIOCore
import NIOPosix
import Synchronization
import Zab

/// Drives one `ServerCore` with real sockets, disks and timers. Any thread may call into the core
/// under the lock, usually through `enter` or `receive`.
///
/// Two rules preserve the order that clients see. First, effects are queued before the lock is
/// released; otherwise two threads could execute them in the wrong order. Second, each connection
/// has one outbox for both replies and watch events, drained only by the connection's own event
/// loop, so a client never sees new data before the watch event for that change.
final class ServerDriver: Sendable {
    struct State: ~Copyable {
        var core: ServerCore
        var effects = StepEffects()
        /// For each loop, whether it is scheduled to pass on the disk and peer effects. They
        /// accumulate in `effects` until then.
        var isForwardingDue: [Bool]
        /// The number of those effects, and of writes in the open run, that a loop has been scheduled for.
        var filedCount = 0
        /// For each loop, the connections whose outboxes that loop must drain.
        var listed: [[ConnectionID]]
        /// The loop of each connection, by slot.
        var loops: [UInt8] = []
        var timer = CoreTimer()
        var isStopped = false
        /// Once the loops are shutting down, they must not be given tasks.
        var areLoopsClosed = false
        /// The durations of process pauses of a second or more.
        var pauses = Distribution()
        /// See `ServerCore.isMeasurementDue`.
        var unloggedMemoryFloor = 0
    }

    /// The log thread's queue. It has its own lock, so draining it never waits for the core. Effects
    /// are enqueued under the core's lock too, which preserves their order.
    private struct DiskQueue: Sendable {
        /// Kept in their original batches, since concatenating them would copy each effect.
        var orders: [[StepEffects.Disk]] = []
        /// When the first batch was queued, in monotonic milliseconds.
        var since: Int64 = 0
        /// The size in bytes of the transactions in `orders` (`queued`), and of the transactions
        /// that the log thread is writing (`taken`).
        var byteCounts = (queued: 0, taken: 0)
        var isThreadBusy = false
        var isStopped = false
    }

    let state: FairLock<State>
    private let diskQueue = FairLock(DiskQueue())
    let loops: ServerLoops
    let mainLoop: any EventLoop
    let outputBacklog = OutputBacklog()
    private let isMember: Bool
    /// The results of the log thread that the main loop has yet to pass to the core.
    let relayedCount = Atomic(0)
    private let clients: [NIOLoopBoundBox<LoopClients>]
    let disk: DiskThreads
    let oldTrees = OldTrees()
    let feed = ChangeFeed()
    let learnerQueues = LearnerQueues()
    private let ports = FairLock(PortStatistics())
    /// The links to the other servers, on the main loop; nil in a standalone server.
    let links: NIOLoopBoundBox<PeerLinks?>
    let logger: Logger
    /// This lock is taken only when there is something to log.
    private let clientReports: FairLock<ClientReports>
    let auditLog: AuditLog?
    /// See `Monitor.observeChanges`.
    let treeObserver = Mutex<(any TreeObserver)?>(nil)
    private let voterNotices = Mutex(NoticePace(perMinute: 1))
    private let lastWaiting = Mutex<QuorumPeer.Waiting?>(nil)
    private let lastLoss = Mutex<Zxid?>(nil)
    /// The memory limit, and the bytes logged since the memory was last measured.
    let memoryGauge = Mutex((limitBytes: Int.max, loggedBytes: 0))
    let sockets = FairLock(SocketLedger())
    let trimmer = HeapTrimmer()
    /// False if the process's memory also belongs to an application.
    let ownsProcess: Bool
    /// Called on a fatal error.
    private let failed: @Sendable (LaunchError) -> Void

    init(
        core: consuming sending ServerCore, loops: ServerLoops, disk: DiskThreads,
        logger: Logger, reports: ClientReports = ClientReports(),
        auditLog: AuditLog? = nil, ownsProcess: Bool = false,
        failed: @escaping @Sendable (LaunchError) -> Void
    ) {
        clientReports = FairLock(reports)
        self.auditLog = auditLog
        self.ownsProcess = ownsProcess
        self.loops = loops
        mainLoop = loops.all[loops.mainIndex]
        isMember = core.isMember
        self.disk = disk
        self.logger = logger
        self.failed = failed
        links = NIOLoopBoundBox.makeEmptyBox(valueType: PeerLinks.self, eventLoop: mainLoop)
        clients = loops.all.map { loop in
            NIOLoopBoundBox.makeBoxSendingValue(
                LoopClients(TurnScheduler(on: loop, clientLoopCount: loops.clientCount)),
                eventLoop: loop)
        }
        let count = loops.all.count
        state = FairLock(
            State(
                core: core, isForwardingDue: Array(repeating: false, count: count),
                listed: Array(repeating: [], count: count)))
    }

    func start(ordersSnapshot: Bool) {
        enter { core, effects, now in
            core.step(.started, at: now, into: &effects)
            if ordersSnapshot { core.orderSnapshot(into: &effects) }
        }
    }

    /// Stops timers, and gives the log thread no further work. It finishes what is already queued.
    func stop() {
        state.withLock { $0.isStopped = true }
        diskQueue.withLock { $0.isStopped = true }
    }

    /// The commit point, once the core has seen all that the log thread has reported so far.
    func settledCommitPoint() async throws -> Zxid? {
        try await mainLoop.submit { self.enter { core, _, _ in core.commitPoint } }.get()
    }

    func shutDownLoops() async throws {
        // This follows the log's last completions, so their replies are still sent.
        try await mainLoop.submit { self.state.withLock { $0.areLoopsClosed = true } }.get()
        try await loops.shutDown()
    }

    // MARK: Entering

    /// Runs `body` on the core under the lock, and then executes its effects.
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

    /// Passes the bytes of a socket read to the core.
    ///
    /// - Parameters:
    ///   - outputLimit: see `ServerCore.takeOutbox`.
    ///   - backlogBytes: a longer outbox counts as unsent until the caller's next `report`. Otherwise
    ///     the other loops could build as much again before this one finds its socket full.
    /// - Returns: the outbox to send immediately, and the work spent on the input.
    func receive(
        _ input: inout ByteBuffer, on id: ConnectionID, takesTurn: Bool = true,
        outputLimit: Int = .max, backlogBytes: Int = .max
    ) -> (
        outbox: Outbox, work: Int
    ) {
        var wakeUps = WakeUps()
        let turn = state.withLock { state in
            let now = Clock.now
            state.core.receive(
                &input, on: id, takesTurn: takesTurn, at: now, into: &state.effects)
            let outbox = state.core.takeOutbox(of: id, limit: outputLimit, at: now)
            if outbox.bytes.readableBytes > backlogBytes {
                let report = BacklogReport(
                    unsentBytes: outbox.bytes.readableBytes, hasProgressed: true)
                state.core.report(report, of: id, at: now, into: &state.effects)
            }
            file(&state, &wakeUps)
            return (outbox: outbox, work: state.core.turnWork)
        }
        carryOut(wakeUps)
        return turn
    }

    /// See `ServerCore.report`.
    func report(_ report: BacklogReport, of id: ConnectionID, outputLimit: Int) -> Outbox {
        enter { core, effects, now in
            core.report(report, of: id, at: now, into: &effects)
            return core.takeOutbox(of: id, limit: outputLimit, at: now)
        }
    }

    /// Runs `body` on an event loop, unless the server has stopped. For use by threads that may
    /// outlive the loop.
    func execute(on loop: any EventLoop, _ body: @escaping @Sendable () -> Void) {
        state.withLock { if !$0.isStopped { loop.execute(body) } }
    }

    /// Registers a client connection. Returns nil if a connection limit is reached.
    func connect(
        _ client: ClientConnectionHandler, from remote: RemoteAddress, on loop: any EventLoop
    ) -> ConnectionID? {
        guard let number = loops.all.firstIndex(where: { $0 === loop }),
            let id = connect(from: remote, onLoop: number)
        else { return nil }
        clients[number].value.add(client, at: id)
        logger.debug("client connected", metadata: ["remote": "\(remote.text)"])
        return id
    }

    var inProcessLoop: any EventLoop { loops.all[0] }

    /// Registers an in-process client. Call on `inProcessLoop`.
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

    /// Records that the connection is encrypted, and the name in its client's certificate, if any.
    func secured(_ id: ConnectionID, certificate name: ByteString?) {
        state.withLock { $0.core.secured(id, certificate: name) }
    }

    /// Reports a connection that failed before it reached the core.
    ///
    /// - Parameter kind: reports are rate-limited by kind.
    func report(_ kind: String, of remote: RemoteAddress, _ message: String) {
        let now = Clock.now.monotonicMilliseconds
        clientReports.withLock { $0.log(kind, message, of: remote, to: logger, at: now) }
    }

    /// - Parameter byClient: true if the client closed the connection, false if the server did.
    func disconnect(_ id: ConnectionID, byClient: Bool, on loop: any EventLoop) {
        if let number = loops.all.firstIndex(where: { $0 === loop }) {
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

    /// As in Apache, a client's failed TLS handshake also counts as a failed login, whatever its cause.
    func countFailedHandshake() {
        count { $0.failedHandshakes += 1 }
        countRefusedCredential()
    }

    /// Whether to log the reason for having no leader. A new reason is logged immediately, and an
    /// unchanged reason once a minute.
    func admitsNotice(of waiting: QuorumPeer.Waiting) -> Bool {
        let isNew = lastWaiting.withLock { exchange(&$0, with: waiting) } != waiting
        return admitsNoticeOfVoters() || isNew
    }

    func admitsNoticeOfVoters() -> Bool {
        voterNotices.withLock { $0.admits(at: Clock.now.monotonicMilliseconds) }
    }

    /// Logs the counts of suppressed messages. Call periodically.
    func reportHeldBack() {
        clientReports.withLock { $0.logHeldBack(to: logger, at: Clock.now.monotonicMilliseconds) }
    }

    /// Called by the log thread to drain its queue. Nil if the queue is empty; the next effect then
    /// wakes the thread again.
    ///
    /// - Returns: the effects, and when the first was queued.
    func takeDiskOrders() -> ([[StepEffects.Disk]], since: Int64)? {
        diskQueue.withLock { queue in
            queue.byteCounts = (queued: 0, taken: queue.byteCounts.queued)
            if queue.orders.isEmpty {
                queue.isThreadBusy = false
                return nil
            }
            var orders: [[StepEffects.Disk]] = []
            swap(&orders, &queue.orders)
            return (orders, queue.since)
        }
    }

    var unsyncedBytes: Int { diskQueue.withLock { $0.byteCounts.queued + $0.byteCounts.taken } }

    /// Reports that log syncs have stalled or resumed. Two threads do so, and so the state is read
    /// under the lock.
    func storageHealthChanged() {
        enter { core, effects, now in
            core.step(isLogWritable ? .storageResumed : .storageStalled, at: now, into: &effects)
        }
    }

    var isStopped: Bool { diskQueue.withLock { $0.isStopped } }

    var pauses: Distribution { state.withLock { $0.pauses } }

    /// This server's last logged zxid when it most recently won an election in which writes may
    /// have been lost; nil if it has won no such election.
    var possibleLoss: Zxid? { lastLoss.withLock { $0 } }
    func clearPossibleLoss() { lastLoss.withLock { $0 = nil } }

    var diskStatistics: DiskStatistics { disk.statistics }
    var isLogWritable: Bool { disk.isLogWritable }
    var diskFaults: DiskFaults { disk.faults }

    var portStatistics: PortStatistics { ports.withLock { $0 } }

    func count(_ change: (inout PortStatistics) -> Void) { ports.withLock { change(&$0) } }

    func resetStatistics() {
        enter { core, _, _ in core.resetStatistics() }
        state.withLock { $0.pauses = Distribution() }
        learnerQueues.reset()
        ports.withLock { $0.reset() }
        disk.resetStatistics()
    }

    /// Resets all client connections.
    func resetConnections() async {
        for (loop, clients) in zip(loops.all, clients) {
            do {
                try await loop.submit { clients.value.resetAll() }.get()
            } catch {
                logger.debug("resetting connections failed", metadata: ["error": "\(error)"])
            }
        }
    }

    // MARK: Effects

    /// The work to do after the lock is released.
    private struct WakeUps {
        /// The loops that have outboxes to empty.
        var loops: [Int] = []
        var forwardingLoop: Int?
        var timer: Int64?
        var measuresMemory = false
        var notices: [StepEffects.Notice] = []
    }

    /// Puts the effects into their queues. Call with the lock held.
    private func file(_ state: inout State, _ wakeUps: inout WakeUps) {
        if !state.effects.notices.isEmpty { swap(&wakeUps.notices, &state.effects.notices) }
        if state.areLoopsClosed { return }
        wakeUps.measuresMemory = state.noteMemoryGrowth()
        let count = state.effects.disk.count + state.effects.peers.count + state.core.openRunCount
        if exchange(&state.filedCount, with: count) != count {
            let loop = loops.currentIndex ?? loops.mainIndex
            if !exchange(&state.isForwardingDue[loop], with: true) { wakeUps.forwardingLoop = loop }
        }
        for id in state.effects.clients where state.core.isListed(id) {
            let loop = Int(state.loops[Int(id.slot)])
            if state.listed[loop].isEmpty { wakeUps.loops.append(loop) }
            state.listed[loop].append(id)
        }
        state.effects.clients.removeAllForReuse()
        if !state.isStopped {
            wakeUps.timer = state.timer.schedule(
                for: state.core, at: Clock.now.monotonicMilliseconds)
        }
    }

    private func carryOut(_ wakeUps: WakeUps) {
        if let loop = wakeUps.forwardingLoop {
            loops.all[loop].execute { self.forwardOrders(onLoop: loop) }
        }
        for loop in wakeUps.loops {
            loops.all[loop].execute {
                let scheduler = self.clients[loop].value.scheduler
                guard scheduler.isSliceDue else { return self.emptyOutboxes(ofLoop: loop) }
                scheduler.beforeNextSlice { [weak self] in self?.emptyOutboxes(ofLoop: loop) }
            }
        }
        if let due = wakeUps.timer { scheduleTimer(due) }
        for notice in wakeUps.notices { announce(notice) }
        if wakeUps.measuresMemory { measureMemory() }
    }

    private func announce(_ notice: StepEffects.Notice) {
        switch notice {
        case .digestMismatch(let zxid):
            logger.error(
                "digest mismatch: the tree differs from the leader's at this zxid; compare it with the other servers",
                metadata: ["zxid": "\(zxid)"])
        case .quotaExceeded(let excess): logger.log(excess)
        case .treeFull(let bytes, let wanted, let limit):
            logFullTree(bytes: bytes, wanted: wanted, limit)
        case .tenantRefused(let refusal): logger.log(refusal)
        case .topLevelNodeRefused(let refused): logger.log(refused)
        case .sequenceNumbers(let parent, 0):
            logger.warning(
                "sequential creates are refused, as their parent's sequence counter is exhausted; see \"Sequence numbers run out\" in operate.md",
                metadata: ["path": "\(parent)"])
        case .sequenceNumbers(let parent, let left):
            logger.warning(
                "a parent is running out of sequence numbers; see \"Sequence numbers run out\" in operate.md",
                metadata: ["path": "\(parent)", "left": "\(left)"])
        case .connectionEnded(let ended):
            let now = Clock.now.monotonicMilliseconds
            clientReports.withLock { $0.log(ended, to: logger, at: now) }
        case .sessionExpired(let session, let timeout):
            let now = Clock.now.monotonicMilliseconds
            clientReports.withLock {
                $0.logExpiry(of: session, timeoutMilliseconds: timeout, to: logger, at: now)
            }
        case .endingSessions(let count):
            logger.notice(
                "ending all sessions, since their clients may have seen writes that are lost",
                metadata: ["sessions": "\(count)"])
        case .audited(let entry): auditLog?.write(entry, for: self)
        case .loginFailed(let attempt, let isThrottled):
            let user = attempt.user.bytes.isEmpty ? "" : ", user: \(attempt.user)"
            report(
                isThrottled ? "logins throttled" : "authentication failed", of: attempt.remote,
                "Authentication failed for scheme: \(attempt.scheme)\(user)"
                    + (isThrottled ? "; throttled after too many failures from this address" : ""))
        case .treeChanged(let type, let path, let zxid, let audience):
            treeObserver.withLock { $0 }?.treeChanged(type, path, zxid, audience)
        case .multiReadRefused(let remote, let limit):
            report(
                "multiRead refused", of: remote,
                "refused a multiRead whose reply exceeds \(limit >> 20) MiB; read fewer nodes at once, "
                    + "in ClickHouse with max_block_size")
        case .extensionsBlocked(by: []): logger.notice("Keeper's extensions are on")
        case .extensionsBlocked(let members):
            logger.notice(
                "Keeper's extensions are off until every member has connected and supports them",
                metadata: ["missing": "\(members.named)"])
        case .settingsApplied(let settings, let isNodeNew):
            let required = state.withLock { $0.core.settings.requiredSchemes }
            logger.log(settings, isNodeNew: isNodeNew, requiredSchemes: required)
        case .supportersChanged: disk.saveSupporters(of: self)
        case .kerberosToken(let id): checkKerberosToken(of: id)
        case .roleChanged(let role): announce(role)
        case .drainIncomplete(let count): logIncompleteDrain(count)
        case .quorum(let report):
            if case .writesMayBeLost(let last, _) = report { lastLoss.withLock { $0 = last } }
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

    /// Passes the accumulated effects to the links and the log thread. A client loop leaves both to
    /// the main loop if there is anything for the links.
    ///
    /// This runs after the loop has read every ready socket, so the write requests from all those
    /// sockets share one run, one wake-up and one fsync.
    private func forwardOrders(onLoop loop: Int) {
        var (wakeUps, peers, wakesLog) = (WakeUps(), [StepEffects.Peer](), false)
        state.withLock { state in
            state.isForwardingDue[loop] = false
            let main = loops.mainIndex

            // A run that other voters need stays open until the main loop can send it.
            if loop == main || state.core.voterCount == 1 {
                state.core.endRun(into: &state.effects)
            }

            let isForLinks = !state.effects.peers.isEmpty || state.core.openRunCount > 0
            if loop == main || !isForLinks {
                swap(&peers, &state.effects.peers)
                wakesLog = enqueue(exchange(&state.effects.disk, with: []))
                state.filedCount = 0
            } else if !exchange(&state.isForwardingDue[main], with: true) {
                wakeUps.forwardingLoop = main
            }
        }
        carryOut(wakeUps)
        if !peers.isEmpty { links.value?.carryOut(peers) }
        if wakesLog { disk.wake(self) }
    }

    /// - Returns: whether the log thread is idle, and must be woken.
    private func enqueue(_ orders: [StepEffects.Disk]) -> Bool {
        if orders.isEmpty { return false }
        var byteCount = 0
        // Only an ensemble member needs the byte count, to throttle reads from its leader.
        if isMember {
            for case .append(let run) in orders { byteCount += run.byteCount }
        }
        return diskQueue.withLock { queue in
            if queue.isStopped { return false }
            queue.byteCounts.queued += byteCount
            if queue.orders.isEmpty { queue.since = Clock.now.monotonicMilliseconds }
            queue.orders.append(orders)
            return !exchange(&queue.isThreadBusy, with: true)
        }
    }

    /// Takes the listed outboxes under one lock acquisition, and sends what fits into a time slice.
    /// The other connections queue for a turn. Call on the loop.
    private func emptyOutboxes(ofLoop loop: Int) {
        var wakeUps = WakeUps()
        let clients = clients[loop].value
        let deliveries = state.withLock { state in
            let now = Clock.now
            // A connection that begins to wait for memory needs the timer.
            defer { file(&state, &wakeUps) }
            return clients.collect(exchange(&state.listed[loop], with: [])) { id, limit in
                state.core.isListed(id) ? state.core.takeOutbox(of: id, limit: limit, at: now) : nil
            }
        }
        carryOut(wakeUps)
        clients.deliver(deliveries)
    }

    // MARK: The timer

    private func scheduleTimer(_ due: Int64) {
        // The core runs its sweeps in slices on this timer. Clients get at least 1 ms between two.
        let delay = max(1, due - Clock.now.monotonicMilliseconds)
        mainLoop.scheduleTask(in: .milliseconds(delay)) {
            self.mainLoop.yield { self.timerFired(due) }
        }
    }

    /// Source: JvmPauseMonitor, ZooKeeper 3.9.5.
    private static let pauseMilliseconds: Int64 = 1000

    /// The clock is read under the lock, because a long wait for the lock has left the links unread,
    /// just as a pause of the process does.
    private func timerFired(_ due: Int64) {
        var (wakeUps, wasInGrace) = (WakeUps(), false)
        let action = state.withLock { state -> CoreTimer.Action in
            let now = Clock.now
            let time = now.monotonicMilliseconds
            wasInGrace = state.timer.isInGrace
            let action = state.isStopped ? .ignore : state.timer.fired(due, at: time)
            switch action {
            case .ignore: return action
            case .awaitGrace:
                if time - due >= Self.pauseMilliseconds { state.pauses.add(time - due) }
                state.core.step(.quorum(.resumed), at: now, into: &state.effects)
            case .fire: state.core.step(.deadlinePassed, at: now, into: &state.effects)
            }
            file(&state, &wakeUps)
            return action
        }
        if case .awaitGrace(let end) = action {
            if !wasInGrace { logger.warning("the server was paused; delaying session expiry") }
            scheduleTimer(end)
        }
        carryOut(wakeUps)
    }
}
