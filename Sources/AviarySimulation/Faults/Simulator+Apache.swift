import AviaryCore
import AviaryWire
import Zab

/// Imitates the behaviours of Apache's servers in the simulated driver.
extension Simulator {
    private func has(_ habit: ApacheHabit) -> Bool { knobs.habits.contains(habit) }

    // MARK: Leaders

    /// Whether a server refuses quorum connections until it leads.
    var hasClosedPorts: Bool { has(.listensLate) }

    /// Source: FastLeaderElection.lookForLeader, which waits for better votes, and only then the
    /// constructor of Leader, ZooKeeper 3.9.5.
    func listenLate(_ server: LiveServer) {
        let time = now + knobs.tick / 4 + upTo(knobs.tick)
        server.listensAt = time
        schedule(.listen(server.member, life: server.life), at: time)
    }

    /// The transactions that are sent again after a fuzzy snapshot.
    ///
    /// Source: LearnerHandler.syncFollower, which begins to forward, and run, which reads the last
    /// zxid and then the tree, one after the other while transactions go on, ZooKeeper 3.9.5.
    ///
    /// - Parameter zxid: the tree's zxid on input; the snapshot's announced zxid on return.
    func repeated(
        after zxid: inout Zxid, to learner: Int, by server: LiveServer
    ) -> [LeaderMessage] {
        guard has(.sendsLateSnapshots), server.core.role == .leading else { return [] }
        var place = checker.ledger.last(of: checker.replicas[server.member].log, upTo: zxid)
        // Whatever the learner knows to be committed was in the tree when it connected.
        let least = checker.ledger[checker.replicas[learner].known].zxid
        var messages: [LeaderMessage] = []
        while messages.count < 12, !oneIn(4) {
            let entry = checker.ledger[place]
            guard entry.zxid.epoch == zxid.epoch, let bytes = entry.proposal else { break }
            messages = [.proposal(entry.zxid, bytes), .commit(entry.zxid)] + messages
            place = entry.previous
            // Such a tree is only right once the rest has been replayed, so some disk must keep the rest.
            if oneIn(2), entry.zxid > least, !knobs.losesDisks {
                zxid = Zxid(entry.zxid.rawValue - 1)
            }
        }
        return messages
    }

    /// Source: LearnerHandler.SyncLimitCheck, ZooKeeper 3.9.5: without an acknowledgement that is owed,
    /// a follower is disconnected after `syncLimit`.
    func noteOwed(_ message: LeaderMessage, on wire: Wire) {
        guard has(.countsAcknowledgements), wire.isSynchronized else { return }
        if case .proposal(let zxid, _) = message { wire.owed.append(zxid) }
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
        case .proposal(let zxid, _) where !wire.hasHistory: wire.history.append(zxid)
        default: break
        }
    }

    /// The ACKs that an Apache follower sends in place of this one.
    ///
    /// Source: Learner.syncWithLeader, ZooKeeper 3.8.0 to 3.8.4, 3.9.0 and 3.9.1, where the log
    /// acknowledges what it is given; 3.8.5, 3.8.6 and 3.9.2, which do it last.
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
