import AviaryCore
import AviaryWire
import Zab

/// Imitates the behaviours of Apache's servers in the simulated driver.
extension Simulator {
    private func has(_ habit: ApacheHabit) -> Bool { knobs.habits.contains(habit) }

    // MARK: Leaders

    /// Whether a server refuses quorum connections until it leads.
    var hasClosedPorts: Bool { has(.listensLate) }

    /// Opens the quorum port after a delay. Source: FastLeaderElection.lookForLeader, which waits
    /// for better votes before Leader's constructor opens the port, ZooKeeper 3.9.5.
    func listenLate(_ server: LiveServer) {
        let time = now + knobs.tick / 4 + upTo(knobs.tick)
        server.listensAt = time
        schedule(.listen(server.member, life: server.life), at: time)
    }

    /// The transactions that are sent again after a fuzzy snapshot.
    ///
    /// Source: LearnerHandler.syncFollower and run, ZooKeeper 3.9.5. They start forwarding, read
    /// the last zxid, and then read the tree, while transactions keep being committed.
    ///
    /// - Parameter zxid: the tree's zxid on input; the snapshot's announced zxid on return.
    func repeated(
        after zxid: inout Zxid, to learner: Int, by server: LiveServer
    ) -> [LeaderMessage] {
        guard has(.sendsLateSnapshots), server.core.role == .leading else { return [] }
        var place = checker.ledger.last(of: checker.replicas[server.member].log, upTo: zxid)
        // Every transaction that the learner knows to be committed was already in the leader's tree
        // when the learner connected, so the announced zxid cannot be lower.
        let least = checker.ledger[checker.replicas[learner].known].zxid
        var messages: [LeaderMessage] = []
        while messages.count < 12, !oneIn(4) {
            let entry = checker.ledger[place]
            guard entry.zxid.epoch == zxid.epoch, let bytes = entry.proposal else { break }
            let run = ProposalRun(Proposal(zxid: entry.zxid, bytes: bytes))
            messages = [.proposals(run), .commit(entry.zxid)] + messages
            place = entry.previous
            // A fuzzy snapshot is correct only after the later transactions are replayed, so
            // announce an earlier zxid only in runs that cannot lose the disks holding those
            // transactions.
            if oneIn(2), entry.zxid > least, !knobs.losesDisks {
                zxid = Zxid(entry.zxid.rawValue - 1)
            }
        }
        return messages
    }

    /// Records a proposal that the follower must acknowledge. Source:
    /// LearnerHandler.SyncLimitCheck, ZooKeeper 3.9.5, which disconnects a follower whose ACK is
    /// missing after `syncLimit`.
    func noteOwed(_ message: LeaderMessage, on wire: Wire) {
        guard has(.countsAcknowledgements), wire.isSynchronized else { return }
        if case .proposals(let run) = message { wire.owed += run.map(\.zxid) }
    }

    func takeAcknowledgement(_ first: Zxid, count: Int, on wire: Wire) {
        if first.counter == 0 {
            wire.isSynchronized = true
            return
        }
        while let owed = wire.owed.first, owed <= first.last(of: count) {
            wire.owed.removeFirst()
            if owed < first {
                fail(
                    .shouldNotBeTriggered,
                    "\(Knobs.id(of: wire[.initiator].node)) acknowledges \(first), and never \(owed)"
                )
            }
        }
    }

    // MARK: Followers

    /// Records the history that a learner receives before NEWLEADER.
    func noteHistory(_ message: LeaderMessage, on wire: Wire) {
        if knobs.habits.isEmpty { return }
        switch message {
        case .newLeader: wire.hasHistory = true
        case .proposals(let run) where !wire.hasHistory: wire.history += run.map(\.zxid)
        default: break
        }
    }

    /// The ACKs that an Apache follower sends in place of `message`.
    ///
    /// Source: Learner.syncWithLeader, ZooKeeper 3.8.0 to 3.8.4, 3.9.0 and 3.9.1, which acknowledge
    /// each transaction as it is logged; 3.8.5, 3.8.6 and 3.9.2, which send those ACKs last.
    func acknowledging(_ message: LearnerMessage, on wire: Wire) -> [LearnerMessage] {
        guard case .ack(let zxid, _) = message, zxid.counter == 0, !wire.history.isEmpty else {
            return [message]
        }
        let isLast = wire.hasAcknowledgedHistory
        wire.hasAcknowledgedHistory = true
        if !isLast && has(.acknowledgesHistoryLast) { return [message] }
        let history = wire.history.map { LearnerMessage.ack($0) }
        wire.history = []
        if has(.acknowledgesHistoryFirst) { return history + [message] }
        let isWanted = has(.acknowledgesHistoryNext) || has(.acknowledgesHistoryLast)
        return isWanted ? [message] + history : [message]
    }
}
