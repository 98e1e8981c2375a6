import AviaryWire

/// Source: ZAB paper, phase 2; LearnerHandler.run and Leader.waitForNewLeaderAck, ZooKeeper 3.9.5.
extension Leader {
    /// Synchronizes the learners that have accepted the epoch, and establishes it once a quorum has
    /// acknowledged NEWLEADER.
    mutating func synchronizeAccepted(
        _ durable: inout DurableState, at now: Instant, into effects: inout [QuorumPeer.Effect]
    ) {
        precondition(stage >= .synchronizing, "promises precede the history")
        synchronizeWaiting(durable, into: &effects)

        // No learner may serve before the epoch is established. This server is part of the quorum,
        // so its own epoch must be on disk too.
        if stage == .synchronizing {
            guard durable.currentEpoch == epoch,
                durable.membership.verifier.isQuorum(
                    servers { $0.phase >= .synchronized && wasHeardRecently($0, at: now) })
            else { return }
            establish(&durable, at: now, into: &effects)
        }

        activate(into: &effects)
        invite(durable, into: &effects)
    }

    /// Whether a learner would count as alive for a serving leader. Until the epoch is established,
    /// the silence limit may be longer, and so the learner may have left for another leader.
    private func wasHeardRecently(_ handler: LearnerHandler, at now: Instant) -> Bool {
        let excess = (establishment?.silenceLimit ?? 0) - settings.silenceLimit
        return excess <= 0 || !handler.isAviary
            || handler.aliveUntil > now.adding(milliseconds: excess)
    }

    /// Extends the synchronization timeouts of the leader and the waiting learners, because a
    /// learner that may be needed for the quorum is making progress.
    mutating func prolongSynchronization(at now: Instant) {
        guard stage == .synchronizing else { return }
        establishment?.deadline = now.adding(milliseconds: settings.initTime)
        for index in handlers.indices
        where [.introduced, .synchronized].contains(handlers[index].phase) {
            noteReceived(index, at: now)
        }
    }

    /// Sends a learner the next part of the history. With the last part, proposals start being
    /// forwarded to it in the same step, so that it misses none.
    mutating func synchronize(
        _ index: Int, _ durable: borrowing DurableState, log: [Proposal]? = nil,
        into effects: inout [QuorumPeer.Effect]
    ) {
        guard bring(index, to: lastCommitted, durable, log: log, into: &effects)
        else { return }

        // A follower also needs the proposals in flight. It owes no ACK for them until it serves.
        if !handlers[index].isObserver {
            durable.history.forEachRun(after: lastCommitted, upTo: lastProposed) { run in
                send(.proposals(run), to: index, into: &effects)
            }
        }

        // A proposed configuration is committed together with this history, or separately
        // afterwards.
        let configuration = durable.membership.latest.text
        send(.newLeader(epochZxid, configuration: configuration), to: index, into: &effects)
    }

    /// Handles the ACK of NEWLEADER. Some Apache versions also acknowledge each transaction of the
    /// history, before or after it.
    mutating func synchronized(
        _ index: Int, _ message: LearnerMessage, at now: Instant, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        guard case .ack(let first, let count) = message,
            first.last(of: count) <= lastProposed || first == epochZxid
        else { return refuse(message, from: index, into: &effects) }

        // An ACK of a proposal is not repeated, so it is kept until this learner counts.
        if first.epoch == lastProposed.epoch {
            handlers[index].acknowledged = max(handlers[index].acknowledged, first.last(of: count))
        }

        guard first == epochZxid, handlers[index].phase == .synchronizing else { return }
        handlers[index].phase = .synchronized
        advance(&durable, at: now, into: &effects)
    }

    /// Establishes the epoch: a quorum has this leader's history, so all of that history is
    /// committed.
    mutating func establish(
        _ durable: inout DurableState, at now: Instant, into effects: inout [QuorumPeer.Effect]
    ) {
        begin(.broadcasting, at: now)
        quorumDeadline = now.adding(milliseconds: settings.silenceLimit)
        for index in handlers.indices { noteAlive(index, at: now) }

        // A quorum has this log, so it is complete even if this server was recovering.
        durable.condition = .complete
        lastProposed = epochZxid
        lastCommitted = epochZxid
        durable.hasEstablished(epoch, into: &effects)
        effects.append(.startEpoch(epochZxid))
        effects.append(.changed(.leading))

        // A reconfiguration that was in flight is part of that history, and is committed with it.
        if let next = durable.membership.proposed {
            activate(next, at: epochZxid, &durable, into: &effects)
        }
    }

    /// Sends UPTODATE to the learners that have acknowledged NEWLEADER.
    mutating func activate(into effects: inout [QuorumPeer.Effect]) {
        for index in handlers.indices where handlers[index].phase == .synchronized {
            // Aviary's followers get the commits first, so that they do not begin serving a stale
            // tree.
            let isEarly = takesEarlyCommits(handlers[index])
            if !isEarly { activate(index, into: &effects) }
            if !handlers[index].isObserver { catchUp(index, into: &effects) }
            if isEarly { activate(index, into: &effects) }
        }
    }

    /// Sends new commits to followers that are still installing a snapshot. Such a follower can
    /// then apply them in batches before it acknowledges NEWLEADER, instead of in one long step
    /// afterwards.
    mutating func sendCommitsToJoiners(into effects: inout [QuorumPeer.Effect]) {
        for (index, handler) in handlers.enumerated()
        where handler.phase == .synchronizing && !handler.isObserver && takesEarlyCommits(handler) {
            catchUp(index, into: &effects)
            handlers[index].synchronizedTo = lastCommitted
        }
    }

    private func takesEarlyCommits(_ handler: LearnerHandler) -> Bool {
        handler.isAviary && changes.isEmpty
    }

    /// Sends a follower the commits that were held back since its history was sent. ZooKeeper does
    /// not hold them back, but followers of version 3.8.0 disconnect if a commit for that history
    /// arrives after NEWLEADER.
    private func catchUp(_ index: Int, into effects: inout [QuorumPeer.Effect]) {
        var sentUpTo = max(handlers[index].synchronizedTo, epochZxid)
        for change in changes where change.zxid > sentUpTo {
            sendCommits(
                after: sentUpTo, upTo: Zxid(change.zxid.rawValue - 1), to: index, into: &effects)
            send(
                .commitAndActivate(change.zxid, leader: change.leader), to: index, into: &effects)
            sentUpTo = change.zxid
        }
        sendCommits(after: sentUpTo, upTo: lastCommitted, to: index, into: &effects)
    }

    private func sendCommits(
        after start: Zxid, upTo end: Zxid, to index: Int, into effects: inout [QuorumPeer.Effect]
    ) {
        let count = Int(end.rawValue - start.rawValue)
        if count > 0 { send(.commit(start.next, count: count), to: index, into: &effects) }
    }
}
