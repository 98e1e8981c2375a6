package import AviaryWire

extension Lineage {
    /// The nonce of an epoch; 0 if it is not known.
    func nonce(of epoch: UInt32) -> UInt64 {
        epochs.first { $0.number == Int64(epoch) }?.nonce ?? 0
    }

    func contains(_ epoch: UInt32) -> Bool { epochs.contains { $0.number == Int64(epoch) } }

    /// Whether an epoch falls into a part of the history that this lineage does not list.
    func mayHaveForgotten(_ epoch: UInt32) -> Bool {
        guard !contains(epoch), let index = epochs.firstIndex(where: { $0.number > Int64(epoch) })
        else { return false }
        let base = epochs[index].base

        // A full lineage forgets its second epoch. It is shorter again once its last epoch has
        // been removed, but the gap still shows in the next epoch's base.
        let hasGap = epochs.count == Self.maximumCount || base.epoch >= epoch
        return index == 0 ? base > .zero : index == 1 && hasGap
    }

    /// Whether the two lineages record different leaders for any epoch up to `last`.
    func contradicts(_ other: Lineage, upTo last: UInt32) -> Bool {
        other.epochs.contains { epoch in
            let nonce = epoch.number <= Int64(last) ? nonce(of: UInt32(epoch.number)) : 0
            return nonce != 0 && epoch.nonce != 0 && nonce != epoch.nonce
        }
    }

    /// The zxid of the last transaction before an epoch, according to the lineage that Aviary
    /// leaders have recorded. The logs alone do not show whether the end of an epoch is missing.
    package func end(before epoch: UInt32) -> Zxid {
        guard contains(epoch) else { return .zero }
        return epochs.last { $0.number <= Int64(epoch) && $0.nonce != 0 && $0.base.counter > 0 }?
            .base ?? .zero
    }

    /// Whether this lineage lacks the beginning of another, as after its file was lost.
    func hasLostStart(of other: Lineage) -> Bool {
        guard let first = epochs.first, first.nonce == 0 else { return false }
        return other.epochs.contains { $0.nonce != 0 && $0.number <= first.number }
    }

    mutating func enter(_ epoch: Int64, nonce: UInt64 = 0, after base: Zxid) {
        removeAll(from: epoch)
        append(Epoch(number: epoch, nonce: nonce, base: base))
    }
}

extension LogSummary {
    /// The most conservative summary for a server of which only the last zxid and the epoch are
    /// known. The last zxid's epoch counts as established, since nothing is proposed in an epoch
    /// before a quorum has entered it. A standalone server, whose epoch is 0, commits everything
    /// that it logs.
    package init(logEndingWith last: Zxid, in currentEpoch: Int64) {
        let logged = Zxid(epoch: Int64(last.epoch))
        self.init(last: last, committed: last <= .zero ? .zero : last.epoch == 0 ? last : logged)
        if currentEpoch > 0, last >= .zero {
            // If the log has entries of this epoch, the epoch's true base is unknown.
            let base = currentEpoch > Int64(last.epoch) ? last : Zxid(logged.rawValue - 1)
            lineage.enter(currentEpoch, after: base)
        }
    }

    /// The summary of a vote's sender: either included in the vote, or inferred from the sender's
    /// vote for itself.
    init?(of server: ServerID, in vote: Notification) {
        if let summary = vote.summary {
            self = summary
        } else if vote.state == .looking, vote.leader == server {
            self.init(logEndingWith: max(.zero, vote.zxid), in: vote.peerEpoch)
            if vote.zxid == .none { status = Status(.recovering, isNew: true, incarnation: 0) }
        } else {
            return nil
        }
    }

    /// The server's standing. Apache servers do not report one, and count as complete.
    var standing: Standing { status?.standing ?? .complete }

    /// Whether the server has a transaction, or has served.
    var hasData: Bool { max(last, committed) > .zero }

    /// Whether the log reaches `zxid`, or may have reached it before the server lost data.
    func mayHaveLogged(_ zxid: Zxid) -> Bool { standing != .complete || last >= zxid }

    var isNew: Bool { status?.isNew ?? !hasData }

    /// The last epoch that the server has entered.
    var epoch: Int64 { lineage.epochs.last?.number ?? 0 }

    /// The history id, or nil until a transaction proves that the epoch which generated the id was
    /// established.
    var establishedHistory: HistoryID? {
        history.flatMap { last > .zero && last >= Zxid(epoch: $0.epoch) ? $0 : nil }
    }

    /// Whether this log cannot belong to the history that `other`'s history id identifies. An id is
    /// the nonce of the epoch that generated it, so the id can be compared in place of that nonce
    /// if the epoch is no longer in `other`'s lineage.
    private func rulesOutID(of other: LogSummary) -> Bool {
        guard let id = other.establishedHistory, !drewID(after: other), !other.drewID(after: self)
        else { return false }
        if let own = establishedHistory { return own.value != id.value }
        let epoch = UInt32(truncatingIfNeeded: id.epoch)
        return other.lineage.nonce(of: epoch) == 0
            && ![0, id.value].contains(lineage.nonce(of: epoch))
            && min(last, committed) > Zxid(epoch: id.epoch)
    }

    /// Whether this id was drawn for an existing history, after the end of `other`'s log. It then
    /// says nothing about that log, which may have an earlier id of the same history.
    private func drewID(after other: LogSummary) -> Bool {
        guard let history, other.last < Zxid(epoch: history.epoch),
            let index = lineage.epochs.firstIndex(where: { $0.nonce == history.value })
        else { return false }
        return index > 0 || lineage.epochs[index].base > .zero
    }

    /// Whether the lineage shows that this id has replaced `other`'s within one history.
    private func succeedsID(of other: LogSummary) -> Bool {
        drewID(after: other) && lineage.epochs.contains { $0.nonce == other.history?.value }
    }

    /// Whether both summaries have a history id, established or not, and the ids are unrelated.
    func hasOtherID(than other: LogSummary) -> Bool {
        guard let history, let theirs = other.history else { return false }
        return history.value != theirs.value && !succeedsID(of: other)
            && !other.succeedsID(of: self)
    }

    /// The lineage with which this server leads. If it has lost its own, a voter that has recorded
    /// the epoch of its last transaction supplies it. Learners store their leader's lineage, so the
    /// loss would otherwise spread, and hide a missing log file on any member.
    func lineage(restoredFrom voters: [LogSummary]) -> Lineage {
        let sources = voters.filter {
            $0.last > .zero && $0.lineage.nonce(of: last.epoch) != 0 && !$0.hasOtherID(than: self)
        }
        guard lineage.epochs.allSatisfy({ $0.nonce == 0 }),
            var restored = sources.max(by: { $0.epoch < $1.epoch })?.lineage
        else { return lineage }
        // A later epoch belongs to this log only if it began with the same transactions.
        let diverging = restored.epochs.first {
            $0.number > Int64(last.epoch) && $0.base != last
                && !($0.base > last && $0.base.beginsEpoch)
        }
        restored.removeAll(from: min(diverging?.number ?? .max, epoch + 1))
        for own in lineage.epochs where own.number > restored.epochs.last?.number ?? 0 {
            restored.append(own)
        }
        return restored
    }

    /// Whether the server's epoch counts in an election. A history's first epoch supersedes no
    /// proposal, so it counts only with data. An interrupted bootstrap therefore outranks nobody.
    var hasRank: Bool { hasData || lineage.epochs.count > 1 }

    /// Whether a leader's history has neither a transaction nor restored data, whatever its epoch.
    var isEmpty: Bool { last <= .zero || last.beginsEpoch && lineage.epochs.last?.base == .zero }

    /// Whether the log is a restored snapshot, and no later epoch is known to be established.
    var isRestored: Bool {
        last > .zero && last.beginsEpoch && committed <= last
            && lineage.epochs.first?.number ?? Int64(last.epoch) >= Int64(last.epoch)
    }

    /// Whether this log would win an election against another.
    func isAhead(of other: LogSummary) -> Bool { rank > other.rank }

    /// The election rank, computed like `DurableState.historyEpoch`. Apache servers count their
    /// epoch even without data.
    private var rank: (Int64, Zxid) { (hasRank || status == nil ? epoch : 0, last) }

    /// The last transaction that is known to be committed; nil if it precedes an epoch whose base
    /// is unknown.
    var lastCommitted: Zxid? {
        if committed.counter > 0 { return committed }
        let epoch = lineage.epochs.first { $0.number == Int64(committed.epoch) }
        // A restored history has all its data in its first epoch.
        if let epoch, epoch.base == .zero, epoch.nonce != 0 { return committed }
        return epoch?.base.next == committed ? nil : epoch?.base
    }

    /// Whether this history contains the transaction `zxid`, or its epoch if the counter is 0. Also
    /// true if too little is known to rule that out.
    ///
    /// - Parameters:
    ///   - nonce: the nonce of the zxid's epoch; 0 if it is not known.
    ///   - hasTransactions: whether that epoch is known to have transactions.
    func holds(_ zxid: Zxid, nonce: UInt64, hasTransactions: Bool = false) -> Bool {
        if zxid <= .zero { return true }
        let epochs = lineage.epochs
        guard let index = epochs.firstIndex(where: { $0.number >= Int64(zxid.epoch) }) else {
            return epochs.isEmpty && zxid <= last
        }
        let epoch = epochs[index]
        guard epoch.number == Int64(zxid.epoch) else {
            // An Apache leader's epoch may be missing from the lineage. An epoch with transactions,
            // however, was entered by a quorum, so the next leader knows of it, and records it if
            // that leader runs Aviary.
            let maySkip = !hasTransactions || epoch.nonce == 0
            if zxid.beginsEpoch, nonce == 0, index > 0, maySkip { return true }
            return lineage.mayHaveForgotten(zxid.epoch) && (zxid.counter == 0 || zxid <= epoch.base)
        }
        if nonce != 0, epoch.nonce != 0, nonce != epoch.nonce { return false }
        if zxid.counter == 0 { return last >= epoch.base }
        // After a rollback, an epoch's base can be lower than the previous epoch's base.
        return zxid <= last && epochs[(index + 1)...].allSatisfy { zxid <= $0.base }
    }

    /// Whether `other` has lost no data, and this log contains all of its log.
    func includes(_ other: LogSummary) -> Bool {
        other.standing == .complete && other.last <= last
            && holds(
                other.last, nonce: other.lineage.nonce(of: other.last.epoch), hasTransactions: true)
    }

    /// Whether the server described by `other` may follow a leader with this log: they share a
    /// history, and this log has everything that the other server knows to be committed.
    package func covers(_ other: LogSummary) -> Bool {
        if rulesOutID(of: other) || other.rulesOutID(of: self) { return false }
        // A server without transactions has nothing to lose, whichever epochs it has entered.
        if other.last <= .zero { return true }
        let committed = other.lastCommitted ?? other.committed
        return holds(
            committed, nonce: other.lineage.nonce(of: committed.epoch),
            hasTransactions: other.last.epoch == committed.epoch && !other.last.beginsEpoch)
            && !lineage.contradicts(other.lineage, upTo: other.committed.epoch)
    }

    /// Whether the loser of an election between the two servers could not follow the winner (rule
    /// 8).
    package func conflicts(with other: LogSummary) -> Bool {
        !(isAhead(of: other) || other.covers(self)) || !(other.isAhead(of: self) || covers(other))
    }
}
