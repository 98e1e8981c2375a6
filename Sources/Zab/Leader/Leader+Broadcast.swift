import AviaryWire

/// Source: ZAB paper, phase 3; Leader.propose and tryToCommit, ZooKeeper 3.9.5.
extension Leader {
    /// - Returns: false if this leader steps down instead.
    mutating func propose(
        _ proposal: Proposal, at now: Instant, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) -> Bool {
        guard let links = broadcast(proposal, at: now, &durable) else {
            stepDown(.zxidsUsedUp)
            return false
        }
        if let next = proposal.configuration { durable.propose(next, into: &effects) }
        effects.append(.append(proposal))
        if !links.isEmpty {
            effects.append(.sendToLearners(.proposal(proposal.zxid, proposal.bytes), links))
        }
        return true
    }

    /// See `QuorumPeer.broadcast`.
    mutating func broadcast(_ proposal: Proposal, at now: Instant, _ durable: inout DurableState)
        -> [LinkID]?
    {
        precondition(stage == .broadcasting, "only an established leader proposes")
        precondition(proposal.zxid > lastProposed, "proposals are made in the order of their zxids")
        // The last counter of an epoch is not used, so that the counter never overflows
        // (ZOOKEEPER-1277).
        guard proposal.zxid.counter < settings.endOfEpoch else { return nil }
        lastProposed = proposal.zxid
        durable.hasAppended(proposal)
        followers.update(from: handlers)
        for index in handlers.indices where !handlers[index].isObserver {
            noteOwed(proposal.zxid, by: index, at: now)
        }
        return followers.links
    }

    mutating func forward(
        _ proposal: Proposal, to index: Int, at now: Instant,
        into effects: inout [QuorumPeer.Effect]
    ) {
        send(.proposal(proposal.zxid, proposal.bytes), to: index, into: &effects)
        noteOwed(proposal.zxid, by: index, at: now)
    }

    private mutating func noteOwed(_ zxid: Zxid, by index: Int, at now: Instant) {
        // A learner does not acknowledge proposals that are committed before it starts serving.
        guard handlers[index].phase == .active else { return }
        if handlers[index].owed == nil { handlers[index].owed = (zxid, now) }
        if handlers[index].timed == nil { handlers[index].timed = (zxid, now) }
    }

    mutating func receiveBroadcast(
        _ message: LearnerMessage, from index: Int, at now: Instant,
        _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        switch message {
        case .ack(let first, let count):
            let zxid = first.last(of: count)
            // The ACK of UPTODATE refers to no proposal, and some Apache versions also acknowledge
            // the history that they were synchronized with.
            if zxid.beginsEpoch || zxid.epoch < lastProposed.epoch { return }
            guard zxid <= lastProposed else { return refuse(message, from: index, into: &effects) }
            handlers[index].acknowledged = max(handlers[index].acknowledged, zxid)
            if let owed = handlers[index].owed, owed.zxid <= zxid {
                handlers[index].owed = zxid < lastProposed ? (zxid.next, now) : nil
            }
            if let timed = handlers[index].timed, timed.zxid <= zxid {
                acknowledgementTimes.add(
                    now.milliseconds - timed.since.milliseconds, of: handlers[index].server)
                handlers[index].timed = nil
            }
            // ACKs that arrive after a quorum was reached refer to proposals that are already
            // committed.
            if zxid > lastCommitted { commit(&durable, into: &effects) }
        case .echo(let time): echo(time, to: index, into: &effects)
        case .digestMismatch: handlers[index].mismatchSince = now
        case .ping(let zxid, _):
            if let round = zxid.round {
                handlers[index].confirmedRound = round
                countConfirmations(durable, into: &effects)
            } else {
                handlers[index].received = zxid
            }
            fallthrough
        case .request, .revalidate, .audited, .treeLimit, .extensions, .reclaim, .candidacy:
            effects.append(
                .receivedFromLearner(message, handlers[index].server, handlers[index].link))
        case .followerInfo, .observerInfo, .ackEpoch: refuse(message, from: index, into: &effects)
        case .catchingUp, .unknown: break
        }
    }

    /// Commits the proposals that a quorum has logged. This server's disk need not be among them, and
    /// is waited for only while its backlog is full.
    ///
    /// An ACK counts only while its connection lasts: a learner that has reconnected may have been
    /// instructed to truncate what it had acknowledged.
    mutating func commit(
        _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        while successor == nil {
            let waitsForDisk = durable.isBacklogFull || !settings.applies(.diskBypass)
            let reached = min(
                loggedByQuorum(durable), waitsForDisk ? durable.persisted : durable.appended)
            guard reached > lastCommitted else { return }
            guard let next = durable.membership.proposed, next.version <= reached else {
                return commit(upTo: reached, &durable, into: &effects)
            }
            // Commit up to the reconfiguration first: later proposals may need a different quorum.
            commit(upTo: Zxid(next.version.rawValue - 1), &durable, into: &effects)
            answerSyncs(upTo: lastCommitted, isConfirmed: true, into: &effects)
            commit(next, &durable, into: &effects)
        }
    }

    func loggedByQuorum(_ durable: borrowing DurableState) -> Zxid {
        var progress = [
            LearnerProgress(server: settings.server, acknowledged: durable.persisted)
        ]
        for handler in handlers where handler.phase == .active && !handler.isObserver {
            progress.append(
                LearnerProgress(server: handler.server, acknowledged: handler.acknowledged))
        }
        return durable.membership.verifier.reached(by: progress)
    }

    private mutating func commit(
        upTo reached: Zxid, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        guard reached > lastCommitted else { return }
        // A sync is answered before later proposals are committed, so that its client gets
        // responses in request order.
        while let sync = pendingSyncs.first, sync.zxid < reached {
            announce(committed: sync.zxid, durable, into: &effects)
            answerSyncs(upTo: sync.zxid, isConfirmed: true, into: &effects)
        }
        if handlers.contains(where: \.isForwarded) {
            announce(committed: reached, durable, into: &effects)
        }
        lastCommitted = reached
        answerSyncs(upTo: reached, into: &effects)
        durable.commit(upTo: reached, into: &effects)
    }

    /// Sends the new commits to serving followers as COMMIT, and to observers as INFORM.
    private mutating func announce(
        committed end: Zxid, _ durable: borrowing DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        let (first, count) = (lastCommitted.next, Int(end.rawValue - lastCommitted.rawValue))
        precondition(first.epoch == end.epoch, "an epoch's proposals are committed in it")
        lastCommitted = end
        if count == 0 { return }
        servingFollowers.update(from: handlers)
        if !servingFollowers.links.isEmpty {
            effects.append(.sendToLearners(.commit(first, count: count), servingFollowers.links))
        }
        observers.update(from: handlers)
        if observers.links.isEmpty { return }
        durable.history.forEach(after: Zxid(first.rawValue - 1), upTo: end) { proposal in
            let message = LeaderMessage.inform(proposal.zxid, proposal.bytes)
            effects.append(.sendToLearners(message, observers.links))
        }
    }
}
