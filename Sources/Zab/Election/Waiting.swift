package import AviaryWire

extension QuorumPeer {
    /// Why the reachable voters cannot elect a leader, for reasons other than being too few.
    package enum Waiting: Hashable, Sendable {
        /// Recovering voters do not count towards a quorum, so some of the absent voters are
        /// needed.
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
    }
}

extension FastLeaderElection {
    /// The reason why the election is blocked. Nil if there is a leader, an election can succeed,
    /// or voters are simply missing.
    var waiting: QuorumPeer.Waiting? {
        guard state == .looking else { return nil }
        if hasConflict { return .conflict }
        let attendance = attendance
        let absent = attendance.absent
        if lacksEnsembleToJoin, attendance.voters(.damaged).isEmpty {
            return .ensembleToJoin(absent: absent)
        }
        let recovering = attendance.voters(.recovering, .damaged)
        guard attendance.basis(mayFound: false) == nil, !recovering.isEmpty else { return nil }
        if absent.isEmpty { return .damaged(attendance.voters(.damaged)) }
        return attendance.areAllNew
            ? .founding(absent: absent, until: peers.foundingAt)
            : .voters(absent: absent, recovering: recovering)
    }
}
