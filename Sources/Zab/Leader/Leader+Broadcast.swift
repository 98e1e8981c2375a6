import AviaryWire

/// Source: ZAB paper, phase 3; Leader.propose and tryToCommit, ZooKeeper 3.9.5.
extension Leader {
    /// - Returns: false if this leader steps down instead.
    mutating func propose(
        _ run: ProposalRun, at now: Instant, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) -> Bool {
        precondition(stage == .broadcasting, "only an established leader proposes")
        precondition(run.first > lastProposed, "proposals are made in the order of their zxids")

        // The last counter of an epoch is not used, so that the counter never overflows
        // (ZOOKEEPER-1277).
        guard run.last.counter < settings.endOfEpoch else {
            precondition(run.count == 1, "a run ends with the last zxid that its epoch allows")
            stepDown(.zxidsUsedUp)
            return false
        }

        // The followers log the run while this server does: neither waits for the other's disk.
        lastProposed = run.last
        durable.append(run, into: &effects)
        let followers = followers
        if !followers.isEmpty { effects.append(.sendToLearners(.proposals(run), followers)) }

        for index in handlers.indices where !handlers[index].isObserver {
            noteOwed(run.first, by: index, at: now)
        }
        return true
    }

    /// The followers that get proposals, including those that do not serve yet.
    var followers: [LinkID] { links { $0.isForwarded && !$0.isObserver } }
    /// The followers that get commits as they happen.
    var servingFollowers: [LinkID] { links { $0.phase == .active && !$0.isObserver } }
    var observers: [LinkID] { links { $0.isForwarded && $0.isObserver } }

    /// Starts the clocks for a learner's ACK, unless they run for an earlier proposal.
    private mutating func noteOwed(_ zxid: Zxid, by index: Int, at now: Instant) {
        // A learner does not acknowledge proposals that are committed before it starts serving.
        guard handlers[index].phase == .active else { return }
        if handlers[index].owed == nil { handlers[index].owed = (zxid, now) }
        if handlers[index].timed == nil { handlers[index].timed = (zxid, now) }
    }

    private mutating func noteAcknowledged(_ zxid: Zxid, by index: Int, at now: Instant) {
        handlers[index].acknowledged = max(handlers[index].acknowledged, zxid)

        // Progress restarts the wait, so that only a learner that acknowledges nothing times out.
        if let owed = handlers[index].owed, owed.zxid <= zxid {
            handlers[index].owed = zxid < lastProposed ? (zxid.next, now) : nil
        }

        if let timed = handlers[index].timed, timed.zxid <= zxid {
            acknowledgementTimes.add(
                now.milliseconds - timed.since.milliseconds, of: handlers[index].server)
            handlers[index].timed = nil
        }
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

            noteAcknowledged(zxid, by: index, at: now)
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
        case .requests, .revalidate, .audited, .treeLimit, .extensions, .reclaim, .candidacy:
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
        // A leader that a reconfiguration has replaced commits nothing more.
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
        var progress: [LearnerProgress] = []
        progress.reserveCapacity(handlers.count + 1)
        progress.append(LearnerProgress(server: settings.server, acknowledged: durable.persisted))
        for index in handlers.indices
        where handlers[index].phase == .active && !handlers[index].isObserver {
            progress.append(
                LearnerProgress(
                    server: handlers[index].server, acknowledged: handlers[index].acknowledged))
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

        // The learners hear of the commit before this server applies it, so that they work meanwhile.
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
        let previous = lastCommitted
        precondition(previous.next.epoch == end.epoch, "an epoch's proposals are committed in it")
        lastCommitted = end
        if end == previous { return }

        let followers = servingFollowers
        if !followers.isEmpty {
            let count = Int(end.rawValue - previous.rawValue)
            effects.append(.sendToLearners(.commit(previous.next, count: count), followers))
        }

        let observers = observers
        if observers.isEmpty { return }
        durable.history.forEachRun(after: previous, upTo: end) { run in
            effects.append(.sendToLearners(.informs(run), observers))
        }
    }
}
