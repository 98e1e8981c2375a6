import AviaryWire
import DequeModule

/// A follower or observer: synchronizes with its leader, and then processes its broadcast.
///
/// Source: ZAB paper, phases 1 to 3; Learner, Follower and Observer, ZooKeeper 3.9.5.
struct Learner: Sendable {
    /// The learner's stages, in order.
    enum Stage: Hashable, Sendable {
        /// Waiting for the connection, or for the next attempt to connect.
        case connecting
        /// Waiting for LEADERINFO, with the new epoch.
        case introduced
        /// Waiting for `acceptedEpoch` to be written.
        case savingAccepted
        /// Waiting for DIFF, TRUNC or SNAP.
        case accepted
        /// Waiting for the log to be truncated.
        case truncating
        /// Waiting for the leader's snapshot.
        case receivingSnapshot
        /// Waiting for the snapshot to be installed, which replaces all local data.
        case installingSnapshot
        /// Waiting for NEWLEADER, which ends the history.
        case synchronizing
        /// Waiting for the whole history to be fsynced.
        case persisting(Zxid)
        /// Waiting for `currentEpoch` to be written, which must happen after the history is durable
        /// (ZOOKEEPER-4643, 4646).
        case savingCurrent
        /// Waiting for UPTODATE, which the leader sends once a quorum is synchronized.
        case synchronized
        /// Serving. This is the final stage.
        case active
    }

    /// How this learner asks to be brought up to date. A learner's request only ever moves to a
    /// later case.
    enum SyncRequest: Comparable, Sendable {
        /// By whichever method the leader chooses.
        case incremental
        /// By a snapshot, although the log's position is valid.
        case snapshot
        /// By a snapshot, with an ACKEPOCH that does not count towards the quorum, because the
        /// leader cannot compare this log with its own.
        case snapshotWithoutPromise
    }

    let settings: QuorumSettings
    let leader: ServerID
    /// Constant, because a change of role needs a new connection.
    let isObserver: Bool
    var stage = Stage.connecting
    // swift-format-ignore: NeverUseImplicitlyUnwrappedOptionals
    /// Nil once this learner serves. Using the state of a wrong stage traps.
    var dial: Dial!
    // swift-format-ignore: NeverUseImplicitlyUnwrappedOptionals
    /// Nil once this learner serves.
    var synchronization: Synchronization!
    // swift-format-ignore: NeverUseImplicitlyUnwrappedOptionals
    /// Nil until this learner serves.
    var service: Service!
    /// Nil unless this is a follower that serves observers.
    var observerMaster: ObserverMaster?
    private(set) var link: LinkID
    /// The `leaderTimeout` of the server at the other end of the link. Nil if it runs Apache, which keeps
    /// serving for `syncLimit`, and must not be replaced any sooner.
    private var leaderTimeout: Int64?
    /// That server's `LogSummary.logsMoves`.
    private(set) var masterLogsMoves = false
    /// When the leader times out.
    private(set) var silenceDeadline: Instant
    /// The leader's epoch, when it is known.
    var epoch: Int64 = 0
    /// Messages that are queued while the log is being replaced, or while a backlog of commits is
    /// being applied.
    var held: Deque<LeaderMessage> = []
    /// Proposals not yet known to be committed.
    var pending = ZxidQueue()
    /// Proposals still to be acknowledged, including those committed without this server's ACK.
    var unacknowledged = ZxidQueue()
    /// The last zxid known to be committed.
    var committed = Zxid.zero
    /// The zxid of the leader's snapshot. An Apache leader may also send transactions that the
    /// snapshot already contains.
    var covered = Zxid.zero
    /// A committed reconfiguration that changes this server's role or leader. The learner leaves
    /// once it is applied.
    var leaves: (after: Zxid, for: ServerID)?
    /// When catch-up progress is next reported to the leader; once this learner serves, when its
    /// lag is next reported to the core.
    var nextHeartbeat: Instant?
    /// When the next batch of a long history, or of a backlog of commits, is applied.
    var nextBatch: Instant?
    var timeline = ZxidTimeline()
    /// The leader's last ping, and when it was last answered.
    var lastPing = (zxid: Zxid.zero, answeredAt: Instant(milliseconds: .min))
    private(set) var stepDownReason: QuorumPeer.StepDownReason?

    init(
        of leader: ServerID, _ settings: QuorumSettings, by election: FastLeaderElection,
        _ membership: Membership, lastLink: LinkID, failures: Int, delay: Int64, at now: Instant,
        into effects: inout [QuorumPeer.Effect]
    ) {
        self.settings = settings
        self.leader = leader
        isObserver = membership.isObserver
        link = lastLink
        let voters = membership.committed.voters
        let masters =
            membership.isObserver && settings.usesObserverMasters && voters != [leader]
            ? MasterRotation(voters, under: leader, election.peers) : nil
        let ticks = settings.connectToLearnerMasterLimit
        let startupLimit = settings.startupLimit(afterFailures: failures)
        silenceDeadline = now.adding(
            milliseconds: ticks > 0 ? ticks * settings.tickTime : settings.initTime)
        dial = Dial(
            masters: masters, round: election.round, deadline: silenceDeadline,
            promptDeadline: now.adding(milliseconds: delay + settings.silenceLimit),
            isLeaderReachable: !election.peers.unreachable.contains(leader))
        synchronization = Synchronization(
            vote: election.vote, failures: failures, silenceLimit: startupLimit,
            catchUp: CatchUp(since: now))
        if masters == nil, !election.peers.isLegacy(leader) {
            noteMasterSettings(election.peers.summaries[leader])
            silenceDeadline = min(silenceDeadline, now.adding(milliseconds: startupLimit))
        }
        if delay > 0 {
            dial.retryAt = now.adding(milliseconds: delay)
        } else {
            dialNext(at: now, into: &effects)
        }
    }

    var isActive: Bool { stage == .active }

    var followsAviary: Bool { leaderTimeout != nil }

    /// The learner's role; nil until it serves.
    var role: QuorumPeer.Role? {
        guard isActive else { return nil }
        return isObserver ? .observing(leader) : .following(leader)
    }

    var deadline: Instant {
        let other = dial?.retryAt ?? nextBatch ?? nextHeartbeat ?? silenceDeadline
        return min(silenceDeadline, other, observerMaster?.deadline ?? other)
    }

    mutating func stepDown(_ reason: QuorumPeer.StepDownReason) {
        if stepDownReason == nil { stepDownReason = reason }
    }

    func send(_ message: LearnerMessage, into effects: inout [QuorumPeer.Effect]) {
        effects.append(.sendToLeader(message, link))
    }

    // MARK: Connection

    /// Records the settings of the server at the other end of the link, from its vote or LEADERINFO.
    mutating func noteMasterSettings(_ summary: LogSummary?) {
        leaderTimeout = summary?.leaderTimeout
        masterLogsMoves = summary?.logsMoves == true
    }

    /// An observer moves on to another master, and gives one that runs Aviary as long as a leader.
    private mutating func dialNext(at now: Instant, into effects: inout [QuorumPeer.Effect]) {
        let isOrdered = settings.applies(.masterOrder)
        let includesSilent = dial.promptDeadline <= now || !isOrdered
        let turn = UInt64(bitPattern: settings.server.rawValue) &+ link.rawValue &+ 1
        dial.masters?.choose(turn: turn, includesSilent: includesSilent)
        if let masters = dial.masters, isOrdered {
            noteMasterSettings(masters.summary)
            let limit = now.adding(milliseconds: synchronization.silenceLimit)
            silenceDeadline = masters.isLegacy ? dial.deadline : min(dial.deadline, limit)
        }
        connect(into: &effects)
    }

    private mutating func connect(into effects: inout [QuorumPeer.Effect]) {
        dial.attempts += 1
        dial.retryAt = nil
        link = LinkID(link.rawValue + 1)
        effects.append(.connect(to: dial.masters?.current ?? leader, link))
    }

    /// A master that has not answered gives way to the next. A new election could choose the same one again.
    private mutating func timedOut(at now: Instant, into effects: inout [QuorumPeer.Effect]) {
        guard stage == .connecting || stage == .introduced, now < dial.deadline,
            dial.masters != nil
        else { return stepDown(.leaderSilent) }
        effects.append(.disconnectLeader(link))
        stage = .connecting
        dialNext(at: now, into: &effects)
    }

    mutating func connected(
        at now: Instant, _ durable: borrowing DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        guard stage == .connecting, dial.retryAt == nil else { return }
        stage = .introduced
        var summary = durable.summary
        summary.holdsClients = now < durable.holdsClientsUntil
        let info = LearnerInfo(
            server: settings.server,
            configurationVersion: durable.membership.committed.version, summary: summary)
        let accepted = Zxid(epoch: durable.acceptedEpoch)
        send(
            isObserver
                ? .observerInfo(info, accepted: accepted) : .followerInfo(info, accepted: accepted),
            into: &effects)
        renewSilenceDeadline(at: now)
    }

    /// Retries a leader that is not listening yet: an Apache leader opens its port some time after
    /// it was elected. Source: Learner.connectToLeader, ZooKeeper 3.9.5, which gives up after some
    /// attempts in any case.
    mutating func lost(at now: Instant) {
        guard stage == .connecting, let dial, dial.deadline > now,
            dial.isLeaderReachable || dial.attempts < settings.leaderConnectAttempts
        else { return stepDown(.leaderLost) }
        self.dial.retryAt = now.adding(milliseconds: settings.leaderConnectDelay)
        // The limit was that of one master.
        if dial.masters != nil { silenceDeadline = dial.deadline }
    }

    mutating func receiveVote(
        _ vote: Notification, from server: ServerID, at now: Instant,
        _ durable: borrowing DurableState
    ) {
        if let echo = vote.summary?.echo, echo.incarnation == settings.incarnation,
            vote.leader == leader, service?.echoedAt != nil
        {
            wasHeard(Instant(milliseconds: echo.time), at: now)
        }
        dial?.masters?.record(vote, from: server)
        guard vote.state == .looking else { return }
        if let dial, server == leader, stage == .connecting || stage == .introduced {
            // A leader that votes for another server, or has begun a later round, will not answer.
            // The connection may still look open, if its machine has restarted.
            if vote.leader != leader || vote.electionEpoch > dial.round { stepDown(.leaderLost) }
        } else if stage != .connecting {
            if isLeaderStalled(at: now, durable), canElect(with: server, vote, durable) {
                stepDown(.leaderStalled)
            }
        } else if let dial, dial.masters == nil, followsAviary, vote.leader == server {
            // Another voter is ready for a new election, so waiting longer may hold up a quorum.
            silenceDeadline = min(silenceDeadline, dial.promptDeadline)
        }
    }

    /// Whether this follower has sent its ACK, but the leader has not reached a quorum in time: the
    /// leader's disk or another follower's may be stalled. An election only helps if it brings in a
    /// voter that cannot reach this leader. Followers make this check because they still receive
    /// such a voter's votes, whereas to the leader that voter looks dead.
    private func isLeaderStalled(at now: Instant, _ durable: borrowing DurableState) -> Bool {
        guard let leaderTimeout, !isObserver else { return false }
        if let synchronization, stage == .accepted || stage == .synchronized {
            return synchronization.acknowledgedAt.adding(milliseconds: synchronization.silenceLimit)
                <= now
        }
        guard isActive, let oldest = pending.first else { return false }
        // The leader's echo is queued behind any COMMIT sent before it. Counting only proposals
        // older than the last echo keeps a slow link from looking like a stalled leader.
        let echoed = timeline.position(settings.pingInterval, before: service.echoedAt ?? now)
        return oldest
            <= min(durable.persisted, echoed, timeline.position(leaderTimeout, before: now))
    }

    private func canElect(
        with server: ServerID, _ vote: Notification, _ durable: borrowing DurableState
    ) -> Bool {
        guard durable.membership.verifier.voters.contains(server),
            let summary = LogSummary(of: server, in: vote)
        else { return false }
        return summary.standing == .complete && durable.summary.covers(summary)
    }

    /// Reconnects to the same leader as a learner without a log, to force a snapshot.
    mutating func askForSnapshot(into effects: inout [QuorumPeer.Effect]) {
        guard synchronization.request != .snapshotWithoutPromise else {
            stepDown(.historyRefused)
            return
        }
        synchronization.request = .snapshotWithoutPromise
        reconnect(into: &effects)
    }

    /// Begins the synchronization again, over a new link to the same leader.
    mutating func reconnect(into effects: inout [QuorumPeer.Effect]) {
        nextHeartbeat = nil
        held.removeAll()
        pending.removeAll()
        unacknowledged.removeAll()
        effects.append(.disconnectLeader(link))
        stage = .connecting
        connect(into: &effects)
    }

    mutating func deadlinePassed(
        at now: Instant, _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        if nextBatch.take() != nil {
            logPersisted(at: now, &durable, into: &effects)
            if isActive { receiveHeld(at: now, &durable, into: &effects) }
        }
        // A leader that is not read is not silent, and no election could begin before the disk is done.
        if isLinkPaused { renewSilenceDeadline(at: now) }
        observerMaster?.deadlinePassed(at: now, into: &effects)
        if let retryAt = dial?.retryAt, retryAt <= min(now, silenceDeadline) {
            dialNext(at: now, into: &effects)
        } else if silenceDeadline <= now {
            timedOut(at: now, into: &effects)
        } else if let nextHeartbeat, nextHeartbeat <= now {
            self.nextHeartbeat = now.adding(milliseconds: settings.pingInterval)
            if let progress = synchronization?.catchUp.progress {
                send(.catchingUp(progress: progress), into: &effects)
                // An established leader already serves this learner. If echoes began only with
                // UPTODATE, the link's backlog would count twice as lag.
                let committed = synchronization.leaderSummary?.committed ?? .zero
                if stage == .synchronized, committed >= Zxid(epoch: epoch) {
                    send(.echo(now.milliseconds), into: &effects)
                }
            } else if settings.applies(.lagReports) {
                // The leader's pings may be far back in a backlog, so report the sessions unasked.
                answerPing(max(lastPing.zxid, durable.appended), at: now, into: &effects)
                let age = now.milliseconds - (service.heardAt ?? now).milliseconds
                effects.append(.lagging(milliseconds: age + settings.pingInterval))
            }
        }
    }

    mutating func progressed(at now: Instant, into effects: inout [QuorumPeer.Effect]) {
        guard let progress = synchronization?.catchUp.progress else { return }
        synchronization.catchUp.advance(to: progress + 1, of: nil, at: now, into: &effects)
    }

    /// Counts the leader as alive while one of its messages is still arriving. New pings may be
    /// queued behind that long message, so the last ping is answered again.
    mutating func receivedBytes(
        at now: Instant, _ durable: borrowing DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        renewSilenceDeadline(at: now)
        progressed(at: now, into: &effects)
        guard isActive, lastPing.answeredAt.adding(milliseconds: settings.pingInterval) <= now
        else { return }
        answerPing(max(lastPing.zxid, durable.appended), at: now, into: &effects)
    }

    mutating func answerPing(_ zxid: Zxid, at now: Instant, into effects: inout [QuorumPeer.Effect])
    {
        lastPing = (zxid, now)
        effects.append(.answerPing(zxid, link))
        if service.echoedAt != nil { send(.echo(now.milliseconds), into: &effects) }
    }

    /// Records an echo from the leader. Only an echo proves that the link works now: pings keep
    /// arriving from a backlog long after the leader has stopped, and also over a link that has
    /// failed in the other direction.
    mutating func echoed(_ time: Instant, at now: Instant) {
        guard followsAviary, settings.applies(.lagLimit) else { return }
        let sent = max(min(time, now), service.echoedAt ?? time)
        service.echoedAt = sent
        wasHeard(time, at: now)
    }

    private mutating func wasHeard(_ time: Instant, at now: Instant) {
        guard let leaderTimeout else { return }
        let sent = max(min(time, now), service.heardAt ?? time)
        service.heardAt = sent
        observerMaster?.heardAt = sent
        // An echo only postpones the next heartbeat. If a late one caused another, they would multiply
        // and fill a narrow link.
        nextHeartbeat = max(nextHeartbeat ?? now, sent.adding(milliseconds: leaderTimeout))
    }

    /// Reports a digest mismatch to the leader, which decides whose tree is wrong.
    mutating func reportMismatch(into effects: inout [QuorumPeer.Effect]) {
        guard isActive, !service.hasMismatch else { return }
        service.hasMismatch = true
        observerMaster?.hasMismatch = true
        if followsAviary { send(.digestMismatch, into: &effects) }
    }

    func isPatient(_ stage: Stage) -> Bool {
        switch stage {
        case .synchronized, .active: false
        default: true
        }
    }

    mutating func renewSilenceDeadline(at now: Instant) {
        var limit = isPatient(stage) ? settings.initTime : settings.syncTime
        if let leaderTimeout {
            limit = max(leaderTimeout, synchronization?.silenceLimit ?? 0)
        }
        let current =
            service?.echoedAt?.adding(milliseconds: settings.lagLimit(isObserver: isObserver))
            ?? now
        let heard = service?.heardAt?.adding(milliseconds: settings.syncTime) ?? now
        silenceDeadline = min(now, current, heard).adding(milliseconds: limit)
    }
}
