import AviaryWire
import DequeModule
import NIOCore

/// Source: Learner.registerWithLeader and syncWithLeader, ZooKeeper 3.9.5. Deviation: proposals are
/// logged at once, and applied only when they are known to be committed.
extension Learner {
    /// Handles the messages of one socket read. If a message closes the link, the remaining
    /// messages are ignored.
    mutating func receive(
        _ messages: [LeaderMessage], over link: LinkID, at now: Instant,
        _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        // Accessed in place: an iterator would copy each message.
        let messages = messages.span
        for index in messages.indices {
            guard link == self.link, stepDownReason == nil else { return }
            receive(messages[index], at: now, &durable, into: &effects)
        }
    }

    private mutating func receive(
        _ message: LeaderMessage, at now: Instant, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        defer { renewSilenceDeadline(at: now) }

        // Until UPTODATE, a ping is only recorded; see `acknowledge`.
        if !isActive, case .ping(let zxid) = message {
            lastPing.zxid = zxid
            return
        }

        // Rule 4: a leader that is still collecting ACKEPOCHs checks that this process is alive.
        if stage == .savingAccepted || stage == .accepted, case .confirm(let round) = message {
            return send(.ping(Zxid(round: round), touched: []), into: &effects)
        }

        switch stage {
        case .introduced: receiveEpoch(message, at: now, &durable, into: &effects)
        case .accepted: receivePlan(message, &durable, into: &effects)
        case .truncating, .receivingSnapshot, .installingSnapshot: hold(message, into: &effects)
        case .synchronizing, .persisting, .savingCurrent, .synchronized:
            receiveHistory(message, at: now, &durable, into: &effects)
        case .active where nextBatch != nil:
            // Queue the message while the backlog is applied. To the leader this looks like a slow
            // link: it waits for this learner, or disconnects it after `syncLimit`.
            held.append(message)
            receivedBytes(at: now, durable, into: &effects)
        case .active: receiveBroadcast(message, at: now, &durable, into: &effects)
        case .connecting, .savingAccepted: refuse(message)
        }
    }

    private mutating func receiveEpoch(
        _ message: LeaderMessage, at now: Instant, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        guard case .leaderInfo(let zxid, _, let summary) = message else {
            refuse(message)
            return
        }
        epoch = zxid.rawValue >> 32
        noteMasterSettings(summary)
        if followsAviary {
            nextHeartbeat = now.adding(milliseconds: settings.pingInterval)
        }

        // Following a leader that lacks a committed transaction would erase it here too.
        let lost = durable.condition.lostHistory
        if let summary, !summary.covers(lost ?? durable.summary), settings.applies(.leaderCheck) {
            return stepDown(.committedMissing(conflict(durable, theirs: summary.last)))
        }
        if let summary, durable.beginRecovery(joining: summary, into: &effects) {
            // The leader treated this member as complete. Reconnect as a recovering member, so that
            // the leader applies rule 3.
            return reconnect(into: &effects)
        }

        // A leader with a longer history has continued this member's without it.
        if summary.map({ $0.last > max(durable.appended, durable.committed) }) ?? true {
            durable.endSolitude(into: &effects)
        }

        synchronization.leaderSummary = summary
        let request = max(synchronization.request, neededRequest(durable))
        synchronization.request = request

        // See `LearnerHandler.mayIgnoreEpoch`.
        let oldest =
            isObserver && followsAviary ? durable.currentEpoch : durable.acceptedEpoch
        if lost != nil, epoch >= oldest { effects.append(.quarantine) }

        // A promise must be durable before it is sent. Rule 5: an epoch that was accepted earlier is
        // acknowledged with -1, which does not count as a promise.
        if epoch > durable.acceptedEpoch {
            stage = .savingAccepted
            durable.accept(epoch, into: &effects)
        } else if epoch >= oldest {
            acknowledgeEpoch(-1, at: now, durable, into: &effects)
        } else {
            // The leader's epoch is stale. Only the learner checks for this case.
            stepDown(.epochPassed(durable.acceptedEpoch))
        }
    }

    private func neededRequest(_ durable: borrowing DurableState) -> SyncRequest {
        let last = durable.appended
        guard let summary = synchronization.leaderSummary else {
            return durable.condition == .suspect ? .snapshot : .incremental
        }

        // The two logs have different leaders for the same epoch. The local entries of that epoch
        // are uncommitted, but the leader may have other transactions with the same zxids, so the
        // logs cannot be compared by zxid.
        if summary.lineage.contradicts(durable.summary.lineage, upTo: last.epoch) {
            return .snapshotWithoutPromise
        }

        // A snapshot from an epoch that the leader does not know could contain anything.
        let isUnknown = last > .zero && last.beginsEpoch && !summary.lineage.contains(last.epoch)
        // A recovering member needs a snapshot, because the leader's tree may contain transactions
        // that are not in the leader's log.
        let lacksAll = durable.condition.isRecovering && (last != .zero || !summary.isEmpty)
        // Nothing proves that a log with an unrelated id is a prefix of the leader's.
        if last > .zero, summary.hasOtherID(than: durable.summary) { return .snapshot }
        return isUnknown || lacksAll || durable.condition == .suspect ? .snapshot : .incremental
    }

    /// Leaves the leader after a message that is invalid in this stage.
    mutating func refuse(_ message: LeaderMessage) {
        stepDown(.unexpected("\(caseName(message)) while \(caseName(stage))"))
    }

    private func conflict(_ durable: borrowing DurableState, theirs: Zxid) -> QuorumPeer.Conflict {
        let committed = durable.condition.lostHistory?.committed ?? durable.committed
        return QuorumPeer.Conflict(other: leader, committed: committed, theirs: theirs)
    }

    private mutating func acknowledgeEpoch(
        _ currentEpoch: Int64, at now: Instant, _ durable: borrowing DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        let vote = synchronization.vote
        var request = synchronization.request
        stage = .accepted
        synchronization.acknowledgedAt = now

        // Rule 6: a learner that is ahead of the leader must not count towards the quorum. A
        // request for a snapshot hides the last zxid from the leader, so the learner checks this.
        let isAhead = (durable.historyEpoch, durable.persisted) > (vote.peerEpoch, vote.zxid)
        if request == .snapshot, isAhead { request = .snapshotWithoutPromise }
        synchronization.request = request

        // ZooKeeper's ACKEPOCH has no field for the request, so a last zxid before all others asks
        // for the snapshot.
        let epoch = Int32(truncatingIfNeeded: currentEpoch)
        let promise: LearnerMessage =
            switch request {
            case .incremental: .ackEpoch(lastZxid: durable.persisted, currentEpoch: epoch)
            case .snapshot: .ackEpoch(lastZxid: .beforeAll, currentEpoch: epoch)
            case .snapshotWithoutPromise: .ackEpoch(lastZxid: .none, currentEpoch: -1)
            }
        send(promise, into: &effects)
    }

    mutating func epochsSaved(
        at now: Instant, _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        switch stage {
        case .savingAccepted:
            acknowledgeEpoch(durable.historyEpoch, at: now, durable, into: &effects)
        case .savingCurrent:
            acknowledgeHistory(at: now, into: &effects)
            renewSilenceDeadline(at: now)
        default: preconditionFailure("epochs are saved only in a stage that awaits them")
        }
    }

    mutating func acknowledgeHistory(at now: Instant, into effects: inout [QuorumPeer.Effect]) {
        stage = .synchronized
        synchronization.acknowledgedAt = now
        send(.ack(Zxid(epoch: epoch)), into: &effects)
    }

    private mutating func receivePlan(
        _ message: LeaderMessage, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        switch message {
        case .diff(let zxid):
            if durable.condition.lostHistory != nil, !keeps(zxid, durable) { return }
            join(&durable, into: &effects)
            stage = .synchronizing
            committed = durable.appended
        case .trunc(let zxid):
            guard keeps(zxid, durable) else { return }

            // The start of an epoch is not a log entry, so truncating to it needs a snapshot with
            // that zxid.
            let isEpochStart = zxid > .zero && zxid.beginsEpoch
            let isReachable = isEpochStart ? zxid == durable.floor : zxid >= durable.floor
            guard isReachable else {
                askForSnapshot(into: &effects)
                return
            }

            join(&durable, into: &effects)
            stage = .truncating
            durable.truncate(after: zxid, into: &effects)
        case .snap(let zxid):
            guard keeps(zxid, durable) else { return }
            stage = .receivingSnapshot
            durable.unloadTree(into: &effects)
        case .unknown: break
        default: refuse(message)
        }
    }

    /// Whether a history ending at `end` has every transaction known to be committed; steps down if
    /// not. A leader that sends its lineage was checked earlier.
    private mutating func keeps(_ end: Zxid, _ durable: borrowing DurableState) -> Bool {
        let known = durable.condition.lostHistory ?? durable.summary
        if followsAviary || end >= known.lastCommitted ?? .zero { return true }
        // An Apache leader sends a COMMIT before it applies the transaction, and synchronizes
        // learners from its tree. It can therefore seem to be behind a learner that reconnects at
        // once.
        let mayLag =
            durable.servedEpoch == epoch && Int64(end.epoch) == epoch
            && synchronization.failures < Self.attemptsAtLaggingLeader
        stepDown(mayLag ? .leaderLost : .committedMissing(conflict(durable, theirs: end)))
        return false
    }

    /// How many times to retry an Apache leader that seems to be behind this learner. With backoff,
    /// the attempts take about a second.
    private static let attemptsAtLaggingLeader = 6

    /// Persists the leader's lineage and id before any of its history is written.
    private func join(_ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]) {
        let summary = synchronization.leaderSummary
        if summary == nil, durable.historyID == nil { return }
        durable.join(summary?.lineage ?? durable.lineage, history: summary?.history, into: &effects)
    }

    // MARK: Replacing the log

    var isLinkPaused: Bool { !isActive && synchronization.heldBytes > settings.heldByteLimit }

    private mutating func hold(_ message: LeaderMessage, into effects: inout [QuorumPeer.Effect]) {
        held.append(message)
        if isLinkPaused { return }
        let run = message.run
        synchronization.heldBytes += 2 * MemoryLayout<LeaderMessage>.stride * (run?.count ?? 1)
        synchronization.heldBytes += run?.byteCount ?? 0
        if isLinkPaused { effects.append(.readLeader(false, link)) }
    }

    mutating func snapshotReceived(
        _ zxid: Zxid, members: ByteString?, newest: Zxid, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        guard stage == .receivingSnapshot else { return }
        stage = .installingSnapshot
        covered = zxid
        let leaderSummary = synchronization.leaderSummary
        // The old lineage does not apply to another leader's snapshot.
        durable.join(
            leaderSummary?.lineage ?? Lineage(), history: leaderSummary?.history, into: &effects)
        takeMembers(members, ofSnapshotAt: zxid, &durable, into: &effects)
        durable.fuzzyUntil = newest
        durable.install(zxid, into: &effects)
    }

    /// The truncation or snapshot is complete: processes the messages that arrived meanwhile.
    mutating func replaced(
        at now: Instant, _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        precondition(stage == .truncating || stage == .installingSnapshot, "it was replaced")
        if isLinkPaused { effects.append(.readLeader(true, link)) }
        synchronization.heldBytes = 0
        durable.learn(committed: synchronization.leaderSummary?.committed ?? .zero)
        stage = .synchronizing
        committed = durable.appended
        receiveHeld(at: now, &durable, into: &effects)
    }

    private var isApplyingBacklog: Bool { isActive && nextBatch != nil }

    mutating func receiveHeld(
        at now: Instant, _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        while stepDownReason == nil, !isApplyingBacklog, let message = held.popFirst() {
            receive(message, at: now, &durable, into: &effects)
        }
    }

    // MARK: History

    private mutating func receiveHistory(
        _ message: LeaderMessage, at now: Instant, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        switch message {
        case .proposals(let run): append(run, &durable, into: &effects)
        case .commit(let zxid, let count): noteCommits(zxid, count: count)
        case .commitAndActivate(let zxid, let leader):
            noteCommits(zxid)
            activate(zxid, leader: leader, &durable, into: &effects)
        case .informs(let run):
            append(run, &durable, into: &effects)
            noteCommits(run.first, count: run.count)
        case .informAndActivate(let zxid, let leader, let bytes):
            append(ProposalRun(Proposal(zxid: zxid, bytes: bytes)), &durable, into: &effects)
            noteCommits(zxid)
            activate(zxid, leader: leader, &durable, into: &effects)
        case .newLeader(let zxid, let configuration):
            guard stage == .synchronizing, zxid == Zxid(epoch: epoch) else {
                refuse(message)
                return
            }

            see(configuration, &durable, into: &effects)
            if !followsAviary { durable.join(epoch, into: &effects) }

            // The ACK of NEWLEADER vouches for the whole history, so it waits for the disk.
            stage = .persisting(durable.appended)
            logPersisted(at: now, &durable, into: &effects)
        case .upToDate:
            guard stage == .synchronized else { return refuse(message) }
            // UPTODATE may have been queued for longer than `syncLimit`, in which case the data
            // before it is equally stale.
            if synchronization.acknowledgedAt.adding(milliseconds: settings.syncTime) < now {
                return stepDown(.leaderSilent)
            }
            serve(at: now, &durable, into: &effects)
        case .ping, .confirm, .echo, .digestMismatch, .sync, .revalidated, .extensions, .clock,
            .succession,
            .unknown:
            break
        case .leaderInfo, .diff, .trunc, .snap: refuse(message)
        }
    }

    mutating func append(
        _ received: ProposalRun, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        var run = received
        if run.first <= covered { run.removeFirst(run.count(upTo: covered)) }
        if run.isEmpty { return }

        // A run has no gap inside, so only its first zxid needs a check.
        let last = durable.appended
        let isNext = run.first.epoch == last.epoch && run.first == last.next
        let isFirst = run.first.epoch > last.epoch && run.first.counter == 1
        guard isNext || isFirst else {
            // Synchronizing from the log again would give the same gap.
            if stage == .synchronizing { return askForSnapshot(into: &effects) }
            stepDown(.unexpected("proposal \(run.first) after \(last)"))
            return
        }

        durable.append(run, into: &effects)
        pending.append(zxidsOf: run)
        unacknowledged.append(zxidsOf: run)
    }

    /// Commits must arrive in proposal order, each for a pending proposal.
    mutating func noteCommits(_ first: Zxid, count: Int = 1) {
        let last = first.last(of: count)
        if last <= covered { return }

        var expected = max(first, covered.next)
        if pending.first == expected, let range = pending.popRange(upTo: last) {
            committed = range.first.last(of: range.count)
            // The ACK of NEWLEADER covers the history. Later proposals need their own ACKs, even if
            // they are committed.
            if stage == .synchronizing { unacknowledged.popRange(upTo: committed) }
            if committed == last { return }
            expected = committed.next
        }

        let oldest = pending.first.map { "\($0)" } ?? "none"
        stepDown(.unexpected("commit of \(expected) in place of \(oldest)"))
    }

    /// Handles UPTODATE: a quorum has the leader's history, so the part of it in this log is
    /// committed.
    private mutating func serve(
        at now: Instant, _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        durable.hasEstablished(epoch, into: &effects)
        joinMembers(&durable, into: &effects)
        if stepDownReason != nil { return }

        let acknowledgedAt = synchronization.acknowledgedAt
        stage = .active
        service = Service()
        dial = nil
        synchronization = nil
        nextHeartbeat = nil
        nextBatch = nil

        // The ACKs and commits that had to wait for UPTODATE.
        send(.ack(Zxid(epoch: epoch)), into: &effects)
        acknowledge(durable, into: &effects)
        applyCommitted(at: now, &durable, into: &effects)

        // The tree may enter the epoch only if no transaction of an earlier one is left to apply.
        let isWhole = pending.first.map { Int64($0.epoch) >= epoch } ?? true
        if isWhole { effects.append(.startEpoch(Zxid(epoch: epoch))) }
        if let role { effects.append(.changed(role)) }

        if settings.usesObserverMasters, !isObserver {
            let last = isWhole ? max(durable.applied, Zxid(epoch: epoch)) : durable.applied
            observerMaster = ObserverMaster(settings, epoch: epoch, last: last)
            observerMaster?.logsMoves = masterLogsMoves
            effects.append(.listen)
        }

        // UPTODATE is the reply to the ACK of NEWLEADER, so it counts as an echo of that ACK.
        echoed(acknowledgedAt, at: now)
    }
}
