import AviaryWire

/// Brings a learner up to date. After DIFF, TRUNC or SNAP, the committed history is sent in
/// batches, each after the link has drained. Entries no longer in memory are read from the log.
/// Nothing is queued for the learner meanwhile, so memory use is one batch, whatever the gap or the
/// write rate.
extension LearnerMaster {
    /// Synchronizes the learners that have accepted the epoch, and wait for their first batch.
    mutating func synchronizeWaiting(
        _ durable: borrowing DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        for link in handlers.filter({ $0.phase == .accepted && !$0.isReadingLog }).map(\.link) {
            if let index = index(of: link) { synchronize(index, durable, log: nil, into: &effects) }
        }
    }

    /// Continues with the log entries that were read for a learner; nil if the read failed.
    mutating func logRead(
        _ log: [Proposal]?, for link: LinkID, _ durable: borrowing DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        guard let index = index(of: link), handlers[index].isReadingLog else { return }
        synchronize(index, durable, log: log ?? [], into: &effects)
    }

    mutating func drained(
        _ link: LinkID, at now: Instant, _ durable: borrowing DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        guard let index = index(of: link), handlers[index].phase == .streaming else { return }
        progressed(link, at: now)
        synchronize(index, durable, log: nil, into: &effects)
    }

    /// Sends a learner the next part of the history that it lacks, up to `last`. To be called when
    /// the learner has accepted the epoch, and again at each `logRead` and `learnerDrained`.
    ///
    /// - Parameter log: the entries read from the log for this learner, if any.
    /// - Returns: whether the learner has been sent everything, so that new transactions are
    ///   forwarded to it.
    mutating func bring(
        _ index: Int, to last: Zxid, _ durable: borrowing DurableState, log: [Proposal]?,
        into effects: inout [QuorumPeer.Effect]
    ) -> Bool {
        precondition([.accepted, .streaming].contains(handlers[index].phase), "it lacks history")
        handlers[index].isReadingLog = false
        let history = durable.history

        let batch =
            handlers[index].phase == .accepted
            ? begin(index, to: last, durable, log, into: &effects)
            : nextBatch(for: index, to: last, history, log, into: &effects)
        guard let batch else { return false }

        send(batch, from: history, to: index, into: &effects)

        // `last` may be the start of an epoch, which no proposal reaches.
        let sent = batch.last?.zxid ?? handlers[index].synchronizedTo
        let lacksNothing = sent >= history.base && !history.hasProposals(after: sent, upTo: last)
        let isDone = sent >= last || lacksNothing
        handlers[index].phase = isDone ? .synchronizing : .streaming
        handlers[index].synchronizedTo = isDone ? last : sent
        if !isDone { effects.append(.awaitDrain(handlers[index].link)) }
        return isDone
    }

    /// Sends each proposal with its COMMIT. Observers also receive their history in this form.
    private func send(
        _ batch: [Proposal], from history: ProposalHistory, to index: Int,
        into effects: inout [QuorumPeer.Effect]
    ) {
        guard let first = batch.first?.zxid, let last = batch.last?.zxid else { return }
        func sendCommitted(_ proposal: ProposalRun) {
            send(.proposals(proposal), to: index, into: &effects)
            send(.commit(proposal.first), to: index, into: &effects)
        }

        // Entries from the log are copied into packets. The history has the packets of later ones.
        for proposal in batch where proposal.zxid <= history.base {
            sendCommitted(ProposalRun(proposal))
        }
        history.forEachRun(after: Zxid(first.rawValue - 1), upTo: last) { run in
            var rest = run
            while !rest.isEmpty { sendCommitted(rest.removeFirst(1)) }
        }
    }

    /// Sends DIFF, TRUNC or SNAP.
    ///
    /// - Returns: the proposals to send right after that packet; nil if an event is awaited, or the
    ///   learner was disconnected.
    private mutating func begin(
        _ index: Int, to last: Zxid, _ durable: borrowing DurableState, _ log: [Proposal]?,
        into effects: inout [QuorumPeer.Effect]
    ) -> [Proposal]? {
        let link = handlers[index].link
        let plan = plan(for: handlers[index], last, durable, log)
        guard mayBegin(plan, with: index) else {
            disconnect(index, .tooMany, into: &effects)
            return nil
        }

        handlers[index].takesSnapshot = plan == .snapshot
        switch plan {
        case .diff(let zxid, let missing):
            send(.diff(zxid), to: index, into: &effects)
            handlers[index].synchronizedTo = handlers[index].lastZxid
            return firstBatch(of: missing)
        case .truncate(let zxid, let missing):
            send(.trunc(zxid), to: index, into: &effects)
            handlers[index].synchronizedTo = zxid
            return firstBatch(of: missing)
        case .snapshot:
            effects += [.sendSnapshot(last, link), .awaitDrain(link)]
            handlers[index].phase = .streaming
            handlers[index].synchronizedTo = last
        case .readLog(let start, let end):
            handlers[index].isReadingLog = true
            effects.append(.readLog(from: start, through: end, link))
        }
        return nil
    }

    private func firstBatch(of proposals: [Proposal]) -> [Proposal] {
        guard let end = proposals.endOfBatch(byteCount: settings.batchByteLimit)
        else { return proposals }
        return Array(proposals.prefix { $0.zxid <= end })
    }

    /// - Returns: the next batch; nil if the log is being read, or the learner was disconnected.
    private mutating func nextBatch(
        for index: Int, to last: Zxid, _ history: ProposalHistory, _ log: [Proposal]?,
        into effects: inout [QuorumPeer.Effect]
    ) -> [Proposal]? {
        let sent = handlers[index].synchronizedTo
        if sent >= min(history.base, last) {
            let end = history.endOfBatch(
                after: sent, upTo: last, byteCount: settings.batchByteLimit)
            return history.proposals(after: sent, upTo: end ?? last)
        }

        // The history in memory no longer reaches back to the learner.
        guard let log else {
            handlers[index].isReadingLog = true
            effects.append(.readLog(from: sent, through: history.base, handlers[index].link))
            return nil
        }
        guard let first = log.first?.zxid, let end = log.last?.zxid, first <= sent, sent < end
        else {
            // When the learner reconnects, the same read fails during planning, so it gets a
            // snapshot.
            disconnect(index, .logUnavailable(after: sent), into: &effects)
            return nil
        }
        return log.filter { $0.zxid > sent }
    }

    private func plan(
        for handler: LearnerHandler, _ last: Zxid, _ durable: borrowing DurableState,
        _ log: [Proposal]?
    ) -> SyncPlan {
        var side = SyncPlan.Leader(last: last, history: durable.history)
        let learner = handler.lastZxid
        side.log = log
        side.learnerAvoidsSnapshot =
            handler.summary?.holdsClients == true
            || settings.retainsHistory && handler.summary?.logsMoves == true
        side.readsLog = settings.readsLog
        side.prefersSnapshots = settings.prefersSnapshots

        // The learner will store this lineage. If that cannot show whether one of its older log files is
        // missing, it must not depend on them any more.
        let losesLineage = durable.lineage.hasLostStart(of: handler.summary?.lineage ?? Lineage())
        let needsSnapshot = settings.forceSnapshotSync || losesLineage

        // A snapshot older than the learner's log would not replace that log; see `SyncPlan`.
        if needsSnapshot && last > learner { return .snapshot }
        return SyncPlan.plan(learner: learner, leader: side)
    }

    /// Limits concurrent synchronizations of observers, which retry later. Voters are never
    /// throttled, because the ensemble needs them.
    ///
    /// Source: LearnerSyncThrottler, ZooKeeper 3.9.5.
    private func mayBegin(_ plan: SyncPlan, with index: Int) -> Bool {
        guard handlers[index].isObserver else { return true }
        let takesSnapshot = plan == .snapshot
        let busy = handlers.count { $0.isCatchingUp && $0.takesSnapshot == takesSnapshot }
        return busy < (takesSnapshot ? settings.maximumSnapSyncs : settings.maximumDiffSyncs)
    }
}
