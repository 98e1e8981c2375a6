import AviaryWire
import DequeModule

/// An elected leader: chooses an epoch, synchronizes its learners, and then broadcasts.
///
/// Source: ZAB paper, phases 1 to 3; Leader and LearnerHandler, ZooKeeper 3.9.5.
struct Leader: LearnerMaster, Sendable {
    /// The stages that the leader goes through before it can propose.
    enum Stage: Comparable, Sendable {
        /// Waiting for a quorum to report their accepted epochs.
        case gathering
        /// Waiting for a quorum, including this server, to accept the new epoch. The servers fsync
        /// the epoch in parallel.
        case inviting
        /// Waiting for a quorum, including this server, to have the leader's history and enter the
        /// epoch.
        case synchronizing
        /// The epoch is established. This is the final stage.
        case broadcasting
    }

    /// State that is needed only until the epoch is established.
    struct Establishment: Sendable {
        /// The election round in which this server was elected.
        let round: Int64
        /// Whether a reconfiguration designated this leader. If so, other servers may still report
        /// the previous leader for a short time.
        let isAppointed: Bool
        /// See `QuorumSettings.startupLimit`.
        let silenceLimit: Int64
        /// The deadline of the current stage.
        var deadline: Instant
        /// The voters that had come when the epoch was chosen; nil while gathering.
        var gathered: Attendance?
        /// The number of rounds of invitations so far.
        var invitations: Int64 = 0
        /// When a quorum of other voters began to wait for this server's disk to finish a
        /// stage.
        var holdsUpSince: Instant?
        /// Voters that have voted for another leader since the election, or have a better log.
        var dissenters: Set<ServerID> = []
    }

    let settings: QuorumSettings
    private(set) var stage: Stage
    /// The state of epoch establishment; nil once the leader broadcasts.
    var establishment: Establishment?
    /// The learners, in the order in which they connected.
    var handlers: [LearnerHandler] = []
    /// The new epoch; tentative while gathering.
    var epoch: Int64
    /// The last zxid when this server was elected.
    let initialZxid: Zxid
    /// The commit point when this server was elected.
    private let initialCommitted: Zxid
    let initialEpoch: Int64
    /// The last zxid proposed. A new epoch's zxid, with a counter of zero, counts as proposed and
    /// committed.
    var lastProposed: Zxid
    var lastCommitted: Zxid
    /// Reconfigurations of this epoch, and the designated leader of each.
    var changes: [(zxid: Zxid, leader: ServerID)] = []
    /// The leader after the last reconfiguration, if it is another server. This server then commits
    /// nothing more.
    var successor: Successor?
    /// A reconfiguration changed some roles, and a quorum has not yet reconnected in the new roles.
    var isSettling = false
    /// When the leader began to wait for that quorum.
    var awaitsSince: Instant?
    /// Learners' syncs that wait for a commit or for a confirmation round.
    var pendingSyncs: Deque<(zxid: Zxid, round: Int64, link: LinkID)> = []
    var rounds = ConfirmationRounds()
    var timeline = ZxidTimeline()
    /// When this server steps down, unless messages from a quorum arrive first.
    var quorumDeadline = Instant(milliseconds: .max)
    /// Whether this server's own tree does not match the digests that it has predicted.
    var hasMismatch = false
    var nextPing: Instant?
    /// The lineage of this server's history, including the new epoch once it is chosen.
    var lineage = Lineage()
    var history: HistoryID?
    /// The clock-derived epoch at the time of the election; see `Zxid.epochByClock`.
    let epochByClock: Int64
    var peers = KnownPeers()
    /// For each server id, the incarnations of the last two processes that have sent ACKEPOCH.
    var processes: [ServerID: (latest: UInt64, previous: UInt64?)] = [:]
    /// Server ids that have already been reported as duplicates.
    var duplicates: Set<ServerID> = []
    var acknowledgementTimes = AcknowledgementTimes()
    /// Why this leader has stepped down.
    private(set) var stepDownReason: QuorumPeer.StepDownReason?

    /// A standalone server, whose epoch never changes.
    init(alone settings: QuorumSettings, lastZxid: Zxid) {
        self.settings = settings
        stage = .broadcasting
        epochByClock = 0
        epoch = Int64(lastZxid.epoch)
        initialZxid = lastZxid
        initialCommitted = lastZxid
        initialEpoch = epoch
        lastProposed = lastZxid
        lastCommitted = lastZxid
    }

    init(
        elected settings: QuorumSettings, by election: FastLeaderElection,
        _ durable: borrowing DurableState, after accepted: Int64, failures: Int, at now: Instant
    ) {
        self.settings = settings
        peers = election.peers
        rounds.confirmedAt = now
        epochByClock = settings.epochByClock(at: now, after: durable.acceptedEpoch)
        stage = .gathering
        epoch = max(durable.acceptedEpoch, accepted) + 1
        initialZxid = durable.persisted
        initialCommitted = durable.committed
        initialEpoch = durable.historyEpoch
        lastProposed = durable.persisted
        lastCommitted = durable.persisted
        let startupLimit =
            election.peers.hasLegacyVoters(in: durable.membership.verifier)
            ? settings.initTime : settings.startupLimit(afterFailures: failures)
        establishment = Establishment(
            round: election.round, isAppointed: election.isAppointment, silenceLimit: startupLimit,
            deadline: now.adding(milliseconds: settings.initTime))
        quorumDeadline = now.adding(milliseconds: startupLimit)
        nextPing = now.adding(milliseconds: settings.pingInterval)
    }

    var isBroadcasting: Bool { stage == .broadcasting }

    /// The commit point that is sent to learners. The leader's own history does not count as
    /// committed until a quorum has it.
    var knownCommitted: Zxid { isBroadcasting ? lastCommitted : initialCommitted }

    /// The zxid of this epoch with a counter of zero.
    var epochZxid: Zxid { Zxid(epoch: epoch) }

    var deadline: Instant? {
        guard let nextPing else { return nil }
        return min(nextPing, quorumDeadline, establishment?.deadline ?? nextPing)
    }

    mutating func begin(_ next: Stage, at now: Instant) {
        precondition(next > stage, "stages are not repeated")
        stage = next
        establishment?.deadline = now.adding(milliseconds: settings.initTime)
        establishment?.holdsUpSince = nil
        if next == .broadcasting { establishment = nil }
    }

    mutating func stepDown(_ reason: QuorumPeer.StepDownReason) {
        if stepDownReason == nil { stepDownReason = reason }
    }

    // MARK: Links

    mutating func lost(_ link: LinkID) {
        if let index = index(of: link) { handlers.remove(at: index) }
        if let successor, handlers.allSatisfy(\.isObserver) {
            stepDown(.replaced(by: successor.id))
        }
    }

    /// The learners to which proposals are forwarded.
    var learnerViews: [QuorumPeer.LearnerView] {
        handlers.filter(\.isForwarded).map {
            QuorumPeer.LearnerView(
                server: $0.server, isObserver: $0.isObserver, acknowledged: $0.acknowledged)
        }
    }

    func learnerCounts(_ membership: Membership) -> QuorumPeer.LearnerCounts {
        var counts = QuorumPeer.LearnerCounts()
        counts.all = handlers.count
        counts.pendingSyncs = pendingSyncs.count
        for handler in handlers where handler.isForwarded {
            let isVoter = membership.verifier.voters.contains(handler.server)
            if handler.isObserver {
                counts.syncedObservers += 1
            } else {
                counts.syncedFollowers += 1
                if !isVoter { counts.syncedNonVotingFollowers += 1 }
            }
        }
        return counts
    }

    // MARK: Quorums

    /// Handles a vote that arrives after the election. This leader's supporters may since have
    /// switched to a better vote that never reached this server. If too few supporters are left for
    /// a quorum, the leader steps down at once.
    ///
    /// Source: Leader's `quit_leading_due_to_disloyal_voter`, ZooKeeper 3.9.5, which waits for
    /// `leader.maxTimeToWaitForEpoch` first, and by default for `initLimit`.
    mutating func receiveVote(
        _ vote: Notification, from server: ServerID, at now: Instant,
        _ durable: borrowing DurableState
    ) {
        guard durable.membership.verifier.voters.contains(server) else { return }
        peers.record(vote, from: server)
        guard let establishment, vote.electionEpoch >= establishment.round else { return }
        self.establishment?.dissenters.remove(server)
        // An abstaining voter is not a dissenter: it joins once it learns that a quorum follows
        // this leader.
        if vote.leader == settings.server || vote.zxid == .none { return }
        if establishment.isAppointed && vote.state != .looking {
            return
        }
        self.establishment?.dissenters.insert(server)
        stepDownIfQuorumImpossible(durable, at: now)
    }

    mutating func voterLost(_ server: ServerID, at now: Instant, _ durable: borrowing DurableState)
    {
        peers.unreachable.insert(server)
        stepDownIfQuorumImpossible(durable, at: now)
    }

    mutating func voterFound(_ server: ServerID) { peers.unreachable.remove(server) }

    /// Steps down if the connected voters and those that may still connect are not enough.
    mutating func stepDownIfQuorumImpossible(
        _ durable: borrowing DurableState, at now: Instant
    ) {
        guard let establishment else { return }
        let present = servers { $0.phase >= .introduced }
        let verifier = durable.membership.verifier
        let hoped = verifier.voters.filter {
            present.contains($0)
                || !(establishment.dissenters.contains($0) || peers.unreachable.contains($0))
        }
        let attendance = peers.attendance(
            of: hoped, with: durable.summary, of: settings.server, in: durable.membership)
        // Recovering voters cannot stand in, since they were not invited.
        if establishment.gathered?.needsRecoveringVoters == false,
            attendance.needsRecoveringVoters
        {
            return stepDown(.notWanted)
        }
        let isEnough =
            stage == .synchronizing
            ? verifier.isQuorum(hoped) : attendance.basis(mayFound: peers.mayFound(at: now)) != nil
        if !isEnough { stepDown(.notWanted) }
    }

    /// Checks the invariants that hold after every event.
    func checkInvariants(_ durable: borrowing DurableState) {
        precondition(isBroadcasting == (establishment == nil), "each stage has its state")
        precondition(lastCommitted <= lastProposed, "only what was proposed is committed")
        precondition(
            !isBroadcasting || !durable.condition.isRecovering, "a serving leader is complete")
        precondition(durable.condition.standing != .damaged, "a damaged member does not lead")
        checkHandlers()
        for handler in handlers {
            precondition(
                stage > .gathering || handler.phase <= .introduced, "the epoch comes first")
            precondition(stage > .inviting || !handler.isForwarded, "promises precede the history")
            precondition(isBroadcasting || handler.phase < .active, "the leader serves first")
            guard handler.isRecovering, handler.phase >= .invited,
                establishment?.gathered?.needsRecoveringVoters == false
            else { continue }
            preconditionFailure("a recovering learner waits for an established epoch")
        }
    }

    /// This server and its learners that meet a condition. The membership decides which of them
    /// count, because a new voter may be connected as an observer.
    func servers(_ condition: (LearnerHandler) -> Bool) -> [ServerID] {
        var list = [settings.server]
        for handler in handlers where condition(handler) {
            list.append(handler.server)
        }
        return list
    }
}
