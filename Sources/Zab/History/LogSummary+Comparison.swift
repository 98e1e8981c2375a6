package import AviaryWire

extension Lineage {
    /// The nonce of an epoch; 0 if it is not known.
    func nonce(of epoch: UInt32) -> UInt64 {
        epochs.first { $0.number == Int64(epoch) }?.nonce ?? 0
    }

    func contains(_ epoch: UInt32) -> Bool { epochs.contains { $0.number == Int64(epoch) } }

    /// Whether one of another's epochs was led by somebody else here: so it is also known of epochs that
    /// are forgotten.
    func contradicts(_ other: Lineage, upTo last: UInt32) -> Bool {
        other.epochs.contains { epoch in
            let nonce = epoch.number <= Int64(last) ? nonce(of: UInt32(epoch.number)) : 0
            return nonce != 0 && epoch.nonce != 0 && nonce != epoch.nonce
        }
    }

    /// Enters an epoch that is not there yet.
    mutating func enter(_ epoch: Int64, nonce: UInt64 = 0, after base: Zxid) {
        removeAll(from: epochs.first == .beginning ? 0 : epoch)
        append(Epoch(number: epoch, nonce: nonce, base: base))
    }
}

extension Lineage.Epoch {
    /// Where a server is that was told to be new: others see that it has lost nothing. Gives way to the
    /// first real epoch.
    static let beginning = Self(number: 0, nonce: 0, base: .zero)
}

extension LogSummary {
    /// What a server can have at least that says only where its log ends, and which epoch it is in:
    /// nothing is proposed in an epoch before a quorum has entered it. A standalone server, whose epoch
    /// is 0, commits all that it logs.
    package init(logEndingWith last: Zxid, in currentEpoch: Int64) {
        let logged = Zxid(epoch: Int64(last.epoch))
        self.init(last: last, committed: last.epoch == 0 ? last : logged)
        if currentEpoch > 0, last >= .zero {
            // Where the log has some of the epoch, it is not known what came before.
            let base = currentEpoch > Int64(last.epoch) ? last : Zxid(logged.rawValue - 1)
            lineage.enter(currentEpoch, after: base)
        }
    }

    /// What the sender of a vote has, as it says itself or as its vote for itself shows.
    init?(of server: ServerID, in vote: Notification) {
        if let summary = vote.summary {
            self = summary
        } else if vote.state == .looking, vote.leader == server {
            self.init(logEndingWith: max(.zero, vote.zxid), in: vote.peerEpoch)
        } else {
            return nil
        }
    }

    var isEmpty: Bool { last <= .zero }

    /// Whether this is a server that is new, or has lost its disk. One that has been in an epoch has no
    /// transaction because there was none.
    var isBlank: Bool { isEmpty && lineage.epochs.isEmpty }

    /// Whether a server with this history is to lead one with another, if both are of one ensemble.
    func isAhead(of other: LogSummary) -> Bool {
        let epochs = (lineage.epochs.last?.number ?? 0, other.lineage.epochs.last?.number ?? 0)
        return epochs.0 == epochs.1 ? last > other.last : epochs.0 > epochs.1
    }

    /// The last transaction that is surely committed; nil if it came before an epoch of which is not known
    /// where it began.
    var lastCommitted: Zxid? {
        if committed.counter > 0 { return committed }
        let epoch = lineage.epochs.first { $0.number == Int64(committed.epoch) }
        // The first epoch identifies a history, and a restored one has all its data there.
        if let epoch, epoch.base == .zero, epoch.nonce != 0 { return committed }
        return epoch?.base.next == committed ? nil : epoch?.base
    }

    /// Whether this history has a transaction in it, or an epoch if the counter is 0. True where too
    /// little is known to say no.
    ///
    /// - Parameter nonce: of the epoch; 0 if it is not known.
    func holds(_ zxid: Zxid, nonce: UInt64) -> Bool {
        if zxid <= .zero { return true }
        let epochs = lineage.epochs
        guard let index = epochs.firstIndex(where: { $0.number >= Int64(zxid.epoch) }) else {
            return epochs.isEmpty && zxid <= last
        }
        let epoch = epochs[index]
        guard epoch.number == Int64(zxid.epoch) else {
            // An Apache leader's epoch without transactions, which this history has skipped.
            if zxid.beginsEpoch, nonce == 0, index > 0, !epoch.beganInDoubt { return true }
            // Before the first epoch that is known, forgotten, or left out between two.
            let isForgotten = index == 0 ? epoch.base > .zero : index == 1 && lineage.hasGap
            return isForgotten && (zxid.counter == 0 || zxid <= epoch.base)
        }
        if nonce != 0, epoch.nonce != 0, nonce != epoch.nonce { return false }
        if zxid.counter == 0 { return last >= epoch.base }
        return zxid <= (index + 1 < epochs.count ? min(epochs[index + 1].base, last) : last)
    }

    /// Whether this history went on without the other's last transaction, and it is not known that no
    /// quorum had that.
    private func mayLack(_ other: LogSummary) -> Bool {
        let last = other.last
        let nonce = other.lineage.nonce(of: last.epoch)
        if last.counter == 0 || holds(last, nonce: nonce) { return false }
        let next = lineage.epochs.first { epoch in
            epoch.number > Int64(last.epoch)
                || epoch.number == Int64(last.epoch) && nonce != 0 && nonce != epoch.nonce
        }
        return next?.beganInDoubt ?? false
    }

    /// Whether a leader with this history may be followed by a server with another: it has all that
    /// the other knows to be committed, and all that may have been where nobody can know.
    package func covers(_ other: LogSummary) -> Bool {
        // Whoever has no transaction loses none, whatever epochs it has been in.
        if other.last <= .zero { return true }
        if mayLack(other) { return false }
        // With the beginning of an epoch is committed what came before, and nothing of it.
        let committed = other.lastCommitted ?? other.committed
        return holds(committed, nonce: other.lineage.nonce(of: committed.epoch))
            && !lineage.contradicts(other.lineage, upTo: other.committed.epoch)
    }

    /// Whether both can be of one ensemble. What is committed is in the log of each server that could
    /// be elected since, so of two servers one has what the other knows to be committed.
    func isCompatible(with other: LogSummary) -> Bool {
        supersedes(other) || other.supersedes(self)
    }

    /// A server that is ahead may not have noted what it committed, so all its transactions count.
    private func supersedes(_ other: LogSummary) -> Bool {
        let last = other.last
        return covers(other)
            && (!other.isAhead(of: self) || last.counter == 0
                || holds(last, nonce: other.lineage.nonce(of: last.epoch)))
    }

    /// Whether two voters can agree on one of them. If the one that is ahead lacks something of the other, each
    /// refuses the other's vote, and it takes a third voter or an operator to decide.
    func canElect(with other: LogSummary) -> Bool {
        if isAhead(of: other) { return covers(other) }
        return other.isAhead(of: self) ? other.covers(self) : isCompatible(with: other)
    }
}
