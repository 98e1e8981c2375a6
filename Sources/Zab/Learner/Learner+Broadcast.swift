import AviaryWire
import DequeModule

/// Source: Follower.processPacket, Observer.processPacket and SendAckRequestProcessor, 3.9.5.
extension Learner {
    mutating func receiveBroadcast(
        _ message: LeaderMessage, at now: Instant, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        switch message {
        case .proposals(let run):
            if isObserver { return }
            append(run, &durable, into: &effects)
        // Observers ignore commits; a commit without a pending proposal is ignored, as in
        // ZooKeeper.
        case .commit(let zxid, let count):
            if isObserver || pending.isEmpty { return }
            noteCommits(zxid, count: count)
            applyCommitted(at: now, &durable, into: &effects)
        case .commitAndActivate(let zxid, let leader):
            if isObserver || pending.isEmpty { return }
            noteCommits(zxid)
            activate(zxid, leader: leader, &durable, into: &effects)
            applyCommitted(at: now, &durable, into: &effects)
        case .informs(let run):
            append(run, &durable, into: &effects)
            if stepDownReason == nil { noteCommits(run.first, count: run.count) }
            applyCommitted(at: now, &durable, into: &effects)
        case .informAndActivate(let zxid, let leader, let bytes):
            append(ProposalRun(Proposal(zxid: zxid, bytes: bytes)), &durable, into: &effects)
            if stepDownReason == nil { noteCommits(zxid) }
            activate(zxid, leader: leader, &durable, into: &effects)
            applyCommitted(at: now, &durable, into: &effects)
        case .ping(let zxid):
            answerPing(zxid, at: now, into: &effects)
            checkDisk(at: now, durable)
            durable.noteCommitted(into: &effects)
        case .echo(let time):
            echoed(Instant(milliseconds: time), at: now)
            noteRoundTrip(now.milliseconds &- time)
        case .confirm(let round): send(.ping(Zxid(round: round), touched: []), into: &effects)
        case .digestMismatch:
            durable.condition = .suspect
            stepDown(.digestMismatch)
        case .revalidated, .extensions, .clock, .succession:
            effects.append(.receivedFromLeader(message))
        case .sync:
            service.late.append((committed, message))
            applyCommitted(at: now, &durable, into: &effects)
        case .upToDate, .unknown: break
        case .leaderInfo, .diff, .trunc, .snap, .newLeader: refuse(message)
        }
    }

    private mutating func noteRoundTrip(_ milliseconds: Int64) {
        // An observer master backdates its echoes.
        if isObserver, settings.usesObserverMasters { return }
        if service.roundTrips.count == Service.maximumRoundTrips {
            service.roundTrips.removeFirst()
        }
        service.roundTrips.append(max(0, milliseconds))
    }

    /// Steps down if the disk has stalled.
    private mutating func checkDisk(at now: Instant, _ durable: borrowing DurableState) {
        timeline.record(durable.appended, at: now, horizon: settings.syncTime)
        if durable.hasStalled(against: timeline, settings, at: now) { stepDown(.diskStalled) }
    }

    /// Continues after more of the log has become durable.
    mutating func logPersisted(
        at now: Instant, _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        switch stage {
        case .synchronizing: applyBatch(at: now, &durable, into: &effects)
        case .persisting(let end):
            guard !applyBatch(at: now, &durable, into: &effects), durable.persisted >= end
            else { return }

            // The epoch is entered only after the history is durable. Otherwise a crash could leave
            // a short log that ranks above complete ones in the next election.
            stage = .savingCurrent
            durable.noteLeaderList(
                synchronization.configuration ?? durable.membership.committed, into: &effects)
            if durable.currentEpoch < epoch || durable.hasMarker {
                durable.enter(epoch, with: end, into: &effects)
            } else {
                acknowledgeHistory(at: now, into: &effects)
            }
        case .active:
            acknowledge(durable, into: &effects)
            applyCommitted(at: now, &durable, into: &effects)
        default: break
        }
    }

    /// Applies a long history in batches as it arrives, so that the history neither piles up in
    /// memory nor blocks the step in which this learner begins to serve.
    ///
    /// - Returns: false if less than a batch is known to be committed.
    @discardableResult
    private mutating func applyBatch(
        at now: Instant, _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) -> Bool {
        // During synchronization, a new leader sends a COMMIT for every entry in its log, even for
        // entries that no quorum has yet. So unless LEADERINFO showed that the epoch is already
        // established, apply entries only up to the commit point that LEADERINFO reported.
        guard let known = synchronization.leaderSummary?.committed else { return false }
        let isEstablished = known >= Zxid(epoch: epoch)
        let limit = min(committed, durable.persisted, isEstablished ? committed : known)
        guard
            let end = durable.history.endOfBatch(
                after: durable.applied, upTo: limit, byteCount: settings.batchByteLimit)
        else { return false }

        apply(upTo: end, &durable, into: &effects)
        progressed(at: now, into: &effects)
        nextBatch = now
        return true
    }

    /// Acknowledges each durable proposal. Not to be called before this server serves: until then
    /// the leader treats any packet but the ACK of NEWLEADER as a protocol error.
    mutating func acknowledge(
        _ durable: borrowing DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        while let (first, count) = unacknowledged.popRange(upTo: durable.persisted) {
            if !isObserver { send(.ack(first, count: count), into: &effects) }
        }
    }

    /// Applies committed transactions without waiting for this server's disk: a quorum has them. A
    /// backlog is applied one batch at a time, and pings are answered in between. Earlier epochs
    /// are applied at once, because this epoch begins in the same step. So is what a fuzzy snapshot
    /// shows in part, because clients can read between two batches.
    mutating func applyCommitted(
        at now: Instant, _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        if nextBatch != nil { return }

        var end = settings.applies(.diskBypass) ? committed : min(committed, durable.persisted)
        let mayHaveBacklog =
            durable.history.byteCount > settings.batchByteLimit && settings.applies(.commitBatches)
        if mayHaveBacklog,
            let batchEnd = durable.history.endOfBatch(
                after: max(durable.applied, Zxid(epoch: epoch), min(durable.fuzzyUntil, end)),
                upTo: end,
                byteCount: settings.batchByteLimit),
            batchEnd < end
        {
            end = batchEnd
            nextBatch = now
        }

        // A sync is answered after the transactions committed before it are applied, and before
        // later transactions are, so that a client gets its responses in request order.
        while let first = service.late.first, first.after <= max(end, durable.applied) {
            apply(upTo: first.after, &durable, into: &effects)
            service.late.removeFirst()
            effects.append(.receivedFromLeader(first.message))
        }
        apply(upTo: end, &durable, into: &effects)

        // Leave the leader only after the client that requested the reconfiguration has been
        // answered.
        if let leaves, leaves.after <= durable.applied {
            stepDown(.reconfigured(leader: leaves.for))
        }
    }

    /// Commits the configuration that a transaction proposed, and notes its designated leader.
    mutating func activate(
        _ zxid: Zxid, leader: ServerID, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        guard stepDownReason == nil, let next = durable.membership.proposed, next.version == zxid
        else {
            return
        }
        durable.activate(next, into: &effects)
        observerMaster?.noteChange(zxid, leader: leader)
        let isElsewhere = leader != self.leader || durable.membership.isObserver != isObserver
        if isElsewhere { leaves = (after: zxid, for: leader) }
    }

    private mutating func apply(
        upTo end: Zxid, _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        guard end > durable.applied else { return }
        observerMaster?.announce(appliedUpTo: end, durable, into: &effects)
        durable.commit(upTo: end, into: &effects)
        observerMaster?.synchronizeWaiting(durable, into: &effects)
    }
}
