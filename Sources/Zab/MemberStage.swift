/// How far a member has come in its role. The simulator's search counts its faults by these.
package enum MemberStage: Int, CaseIterable, Sendable {
    case looking
    /// Between two roles, until the disk has caught up.
    case leaving

    // A leader; see `Leader.Stage`.
    case gathering, inviting, establishing, broadcasting
    /// Broadcasting, with a reconfiguration that is not committed yet.
    case reconfiguring
    /// A reconfiguration has designated another leader.
    case handingOver

    // A learner; see `Learner.Stage`.
    case connecting, introduced, savingAccepted, accepted
    case truncating, receivingSnapshot, installingSnapshot
    case synchronizing, persisting, savingCurrent, synchronized
    case following, observing

    init(_ phase: borrowing QuorumPeer.Phase, _ membership: Membership) {
        if let leader = phase.leader {
            self.init(leader, membership)
        } else if let learner = phase.learner {
            self.init(learner)
        } else {
            self = phase.part == .leaving ? .leaving : .looking
        }
    }

    private init(_ leader: Leader, _ membership: Membership) {
        switch leader.stage {
        case .gathering: self = .gathering
        case .inviting: self = .inviting
        case .synchronizing: self = .establishing
        case .broadcasting where leader.successor != nil: self = .handingOver
        case .broadcasting: self = membership.proposed == nil ? .broadcasting : .reconfiguring
        }
    }

    private init(_ learner: Learner) {
        switch learner.stage {
        case .connecting: self = .connecting
        case .introduced: self = .introduced
        case .savingAccepted: self = .savingAccepted
        case .accepted: self = .accepted
        case .truncating: self = .truncating
        case .receivingSnapshot: self = .receivingSnapshot
        case .installingSnapshot: self = .installingSnapshot
        case .synchronizing: self = .synchronizing
        case .persisting: self = .persisting
        case .savingCurrent: self = .savingCurrent
        case .synchronized: self = .synchronized
        case .active: self = learner.isObserver ? .observing : .following
        }
    }
}
