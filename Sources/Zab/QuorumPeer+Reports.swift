package import AviaryWire

extension QuorumPeer {
    /// Why a server does not lead or follow any more.
    package enum Resignation: Hashable, Sendable {
        case diskStalled
        /// A quorum has another tree than this server.
        case digestMismatch

        // A leader's reasons.
        /// Too few voters followed in time, or follow still.
        case noQuorum
        /// Enough voters wish for another leader.
        case notWanted
        case zxidsUsedUp
        /// An operator has asked for another leader.
        case handOverRequested
        /// After a reconfiguration another server leads.
        case replaced(by: ServerID)
        /// A voter has accepted a later epoch, and can only follow in one that is later still.
        case voterAhead(ServerID, epoch: Int64)

        // A learner's.
        /// This server has accepted a later epoch than the leader's.
        case epochPassed(Int64)
        case leaderLost
        case leaderSilent
        /// The leader answers but makes no progress, and another voter is ready for an election.
        case leaderStalled
        /// The leader sent what makes no sense at this point.
        case unexpected(String)
        /// The leader asks for a truncation that cannot be done, and sends no snapshot instead.
        case historyRefused
        /// The leader lacks transactions that this server knows to be committed.
        case committedMissing(Conflict)
        /// After a reconfiguration this server has another part, or another leader.
        case reconfigured(leader: ServerID)
    }

    /// Why a leader ends the link to a learner.
    package enum Dismissal: Hashable, Sendable {
        /// The learner sent what makes no sense at this point.
        case unexpected(String)
        /// The learner has a later version of the ensemble's configuration.
        case newerConfiguration(Zxid)
        /// It has this server's own number.
        case sameNumber
        /// It came again over another link.
        case replaced
        /// It has accepted a later epoch.
        case epochAhead(Int64)
        /// Its log is later than the leader's, so that it should lead.
        case shouldLead(Zxid)
        /// It knows transactions to be committed that the leader lacks.
        case otherHistory
        case silent
        /// It has not acknowledged a proposal in time.
        case slow(Zxid)
        /// Enough observers are brought up to date already.
        case tooMany
        /// The log no longer has what it lacks, or cannot be read.
        case logUnavailable(after: Zxid)
        /// An observer has forwarded a request of a session that was resumed elsewhere.
        case sessionMoved(SessionID)
    }

    /// Two servers whose committed transactions are not of one history.
    package struct Conflict: Hashable, Sendable {
        package let other: ServerID
        /// What this server knows to be committed.
        package let committed: Zxid
        /// What the other one does; its log's end if it does not tell.
        package let theirs: Zxid
    }

    /// What an operator should know.
    package enum Report: Hashable, Sendable {
        /// The role is that which ends.
        case resigned(Resignation)
        case dismissed(ServerID?, LinkID, Dismissal)
        /// Another server's history is not this one's: neither follows the other.
        case conflict(Conflict)
        /// The same of a server that has a leader, while this one has none: it stays out.
        case excluded(Conflict)
        /// This server founds an ensemble, although these voters were not heard.
        case foundedWithout([ServerID])
        /// These voters are a quorum and have lost their data, so this server leads with the best log that is left.
        case writesMayBeLost(after: Zxid, [ServerID])
        /// Two running servers have this id.
        case duplicateID(ServerID)
        /// A long catch-up of this server, or of one of its learners, is making progress.
        case catchingUp(learner: ServerID?, seconds: Int64)
    }
}

/// The name of an enum's case, without what it holds.
func caseName(_ value: some Any) -> String { String("\(value)".prefix { $0 != "(" }) }
