package import AviaryWire

extension QuorumPeer {
    /// Why a server has stopped leading or following.
    package enum StepDownReason: Hashable, Sendable {
        case diskStalled
        /// A quorum's tree differs from this server's.
        case digestMismatch
        /// An election's result was overturned at once, before this server served.
        case lostRace

        // A leader's reasons.
        /// Too few voters connected in time, or are still following.
        case noQuorum
        /// Too many voters prefer another leader or are unreachable.
        case notWanted
        case zxidsUsedUp
        /// An operator has asked for another leader.
        case handOverRequested
        /// A voter with a higher priority is ready, or this server is stopping.
        case resigned
        /// After a reconfiguration another server leads.
        case replaced(by: ServerID)
        /// A voter has accepted a later epoch, so it can only follow in an even later epoch.
        case voterAhead(ServerID, epoch: Int64)

        // A learner's reasons.
        /// This server has accepted a later epoch than the leader's.
        case epochPassed(Int64)
        case leaderLost
        /// The leader closed the link after it had announced a handover.
        case leaderHandedOver
        case leaderSilent
        /// The leader answers but makes no progress, and another voter is ready for an election.
        case leaderStalled
        /// The leader sent a message that is invalid at this point.
        case unexpected(String)
        /// The leader asks for a truncation that cannot be done, and sends no snapshot instead.
        case historyRefused
        /// The leader lacks transactions that this server knows to be committed.
        case committedMissing(Conflict)
        /// A reconfiguration changed this server's role or leader.
        case reconfigured(leader: ServerID)

        /// Whether an operator's command or setting is the cause.
        package var isPlanned: Bool {
            switch self {
            case .handOverRequested, .leaderHandedOver, .resigned, .replaced, .reconfigured: true
            default: false
            }
        }
    }

    /// Why a leader disconnects a learner.
    package enum DisconnectReason: Hashable, Sendable {
        /// The learner sent a message that is invalid at this point.
        case unexpected(String)
        /// The learner has a later version of the ensemble's configuration.
        case newerConfiguration(Zxid)
        /// The learner has this server's own id.
        case sameNumber
        /// The learner reconnected over another link.
        case replaced
        /// The learner has accepted a later epoch.
        case epochAhead(Int64)
        /// The learner's log is ahead of the leader's, so the learner should lead.
        case shouldLead(Zxid)
        /// The learner has committed transactions that the leader lacks.
        case otherHistory
        case silent
        /// The learner has not acknowledged a proposal in time.
        case slow(Zxid)
        /// Too many observers are already synchronizing.
        case tooMany
        /// The entries that the learner needs are no longer in the log, or cannot be read.
        case logUnavailable(after: Zxid)
        /// An observer has forwarded a request of a session that was resumed elsewhere.
        case sessionMoved(SessionID)
    }

    /// Two servers whose committed histories have diverged.
    package struct Conflict: Hashable, Sendable {
        package let other: ServerID
        /// The last zxid that this server knows to be committed.
        package let committed: Zxid
        /// The last zxid that the other server knows to be committed, or the end of its log if it
        /// does not report that.
        package let theirs: Zxid
    }

    /// An event to report to the operator.
    package enum Report: Hashable, Sendable {
        /// The current role has ended.
        case steppedDown(StepDownReason)
        case disconnectedLearner(ServerID?, LinkID, DisconnectReason)
        /// Another server's history has diverged from this one's: neither follows the other.
        case conflict(Conflict)
        /// Like `conflict`, but the other server has a leader and this server does not. This server
        /// cannot follow that leader, so the ensemble runs without this server.
        case excluded(Conflict)
        /// This server is bootstrapping an ensemble without these absent voters.
        case foundedWithout([ServerID])
        /// These voters form a quorum and have lost their data, so this server leads with the most
        /// complete log that remains.
        case writesMayBeLost(after: Zxid, [ServerID])
        /// These voters were a quorum of the last leader, and an edit of the files lets this server
        /// lead without them.
        case quorumLeftOut(after: Zxid, [ServerID])
        /// Two running servers have this id.
        case duplicateID(ServerID)
        /// This leader steps down for voters with a higher priority.
        case handingOver(to: [ServerID])
        /// A follower has another `leaderPriority`.
        case prioritiesDiffer(ServerID)
        /// A long catch-up of this server, or of one of its learners, is making progress.
        case catchingUp(learner: ServerID?, seconds: Int64)
    }
}

/// The name of an enum's case, without its associated values.
func caseName(_ value: some Any) -> String { String("\(value)".prefix { $0 != "(" }) }
