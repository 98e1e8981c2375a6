package import AviaryWire

extension QuorumPeer {
    /// Why the reachable voters cannot elect a leader, for reasons other than being too few.
    package enum Waiting: Hashable, Sendable {
        /// Recovering voters vouch for no write, so some of the absent voters are needed.
        case voters(absent: [ServerID], recovering: [ServerID])
        /// No voter has data. At `until`, a quorum bootstraps the ensemble without the absent
        /// voters; nil means never.
        case founding(absent: [ServerID], until: Instant?)
        /// `joinOnly` is set, and no voter has data.
        case ensembleToJoin(absent: [ServerID])
        /// All voters are present, and the listed ones may have the only copy of a write in their
        /// damaged files.
        case damaged([ServerID])
        /// The voters have different histories.
        case conflict
        /// These voters have the member list of another ensemble.
        case foreignLists([ServerID])
        /// This server's last batch is torn, and the listed voters may still have it.
        case tornBatch([ServerID])
    }
}

extension FastLeaderElection {
    /// The reason why the election is blocked. Nil if there is a leader, an election can succeed,
    /// or voters are simply missing.
    var waiting: QuorumPeer.Waiting? {
        guard state == .looking else { return nil }
        if !foreignLists.isEmpty { return .foreignLists(foreignLists) }
        if hasConflict { return .conflict }
        if !adoptedLists.isEmpty { return .foreignLists(adoptedLists) }
        let attendance = attendance
        let absent = attendance.absent
        if lacksEnsembleToJoin, attendance.voters(.damaged).isEmpty {
            return .ensembleToJoin(absent: absent)
        }
        let recovering = attendance.voters(.recovering, .damaged)
        guard attendance.basis(mayFound: false) == nil, !recovering.isEmpty else {
            let holders = isTorn && isAbstaining ? absent : longerLogs(than: vote)
            return holders.isEmpty ? nil : .tornBatch(holders)
        }
        let (awaited, damaged) = (attendance.awaited, attendance.voters(.damaged))
        if awaited.isEmpty { return damaged.isEmpty ? nil : .damaged(damaged) }
        return attendance.areAllNew
            ? .founding(absent: absent, until: peers.foundingAt)
            : .voters(absent: awaited, recovering: recovering)
    }
}
