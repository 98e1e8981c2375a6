package import AviaryWire

/// Elects a leader, and afterwards answers servers that are still LOOKING.
///
/// Source: FastLeaderElection.lookForLeader and WorkerReceiver.run, ZooKeeper 3.9.5. A vote for
/// oneself is counted at once instead of being sent through a queue. Deviations: the finalize wait
/// is skipped if no voter is left that could cast a better vote; a server that casts a worse vote
/// in this round is answered at once; and incoming votes do not postpone the next broadcast. In
/// ZooKeeper, a server that has missed all votes of the round and asks a little more often than the
/// others keeps the others from ever resending their votes.
package struct FastLeaderElection: Hashable, Sendable {
    package enum Event: Hashable, Sendable {
        case received(Notification, from: ServerID)
        /// The election connection to a server went down, or came up.
        case lost(ServerID)
        case found(ServerID)
        case deadlinePassed
    }

    package enum Effect: Hashable, Sendable {
        case send(Notification, to: ServerID)
        case decided(Vote)
        case report(QuorumPeer.Report)
    }

    let settings: QuorumSettings
    /// A copy of `DurableState.membership`, as of the last event.
    var membership: Membership
    /// This server's log summary, as of the last event.
    var own = LogSummary(last: .zero, committed: .zero)
    /// This server's epoch and last zxid when the election began.
    private(set) var position = Vote.nobody
    var peers = KnownPeers()
    /// Whether this server's condition was `torn` when the election began.
    var isTorn = false
    /// Until when other voters may still be starting after the same power failure.
    var startupWaitEnd = Instant(milliseconds: .min)
    /// The logical clock. It is kept across elections, but not across restarts.
    package var round: Int64 = 0
    package var state = Notification.State.looking
    /// This server's current vote; once the state is not `looking`, the elected leader.
    package var vote = Vote.nobody
    private(set) var initialVote = Vote.nobody
    /// Votes of this round.
    var tally = VoteTally()
    /// Votes from FOLLOWING and LEADING servers, from any round (ZooKeeper's `outofelection`).
    var established = VoteTally()
    /// When the current vote wins, unless a better one arrives.
    var finalizeAt: Instant?
    var resendAt: Instant?
    private(set) var startedAt = Instant(milliseconds: 0)
    private var interval: Int64 = 0
    private(set) var isAbstaining = false
    /// Until when this server refrains from voting for itself.
    private(set) var yieldsUntil: Instant?
    var failed = FailedLeaders()
    /// Whether this server's last attempt to lead or follow failed before it began serving. If so,
    /// `peers` is up to date.
    var hasFailedToFollow = false
    /// Leaders that this server refused to follow, and their epochs.
    var refused: [ServerID: Int64] = [:]
    /// Whether a reconfiguration has named the leader.
    private(set) var isAppointment = false
    /// Voters whose conflict with this server has been reported.
    private var conflicting: Set<ServerID> = []
    /// Whether a conflicting voter has a leader, while this server has none.
    private(set) var isExcluded = false
    /// The non-voters that this server answered while LOOKING, with the time of each answer.
    private var answered: [ServerID: Instant] = [:]
    private static let maximumAnswers = 256

    package init(_ settings: QuorumSettings) {
        self.settings = settings
        membership = settings.membership
    }

    /// When `deadlinePassed` is due.
    package var deadline: Instant? { state == .looking ? finalizeAt ?? resendAt : nil }

    /// Begins a new round.
    ///
    /// - Parameters:
    ///   - lastZxid: the last durable zxid in the log.
    ///   - summary: nil if only the log's end is known.
    ///   - yields: whether to prefer other candidates for a while.
    package mutating func start(
        lastZxid: Zxid, currentEpoch: Int64, summary: LogSummary? = nil, yields: Bool = false,
        at now: Instant, into effects: inout [Effect]
    ) {
        own = summary ?? LogSummary(logEndingWith: lastZxid, in: currentEpoch)
        position = Vote(leader: settings.server, zxid: lastZxid, peerEpoch: currentEpoch)
        (state, startedAt, isAppointment, isExcluded) = (.looking, now, false, false)
        (peers.votes, answered, established) = ([:], [:], VoteTally())
        yieldsUntil = yields ? now.adding(milliseconds: settings.silenceLimit) : nil
        isAbstaining = mustAbstain(at: now)
        interval = settings.minimumNotificationInterval
        resendAt = now.adding(milliseconds: interval)
        vote(in: round &+ 1, at: now, into: &effects)
    }

    /// Adopts the leader that a reconfiguration designated, without an election.
    ///
    /// Source: QuorumPeer.updateVote, ZooKeeper 3.9.5.
    mutating func appoint(_ vote: Vote, into effects: inout [Effect]) {
        (peers.votes, isAppointment, isExcluded) = ([:], true, false)
        decide(vote, into: &effects)
    }

    /// Updates the vote once this server serves, so that the leader and its learners all report the
    /// same epoch. The non-voters that asked during the election get the result.
    ///
    /// Source: QuorumPeer.updateElectionVote, ZooKeeper 3.9.5.
    package mutating func confirm(epoch: Int64, into effects: inout [Effect]) {
        vote.peerEpoch = epoch
        failed = FailedLeaders()
        for server in answered.keys.sorted() { effects.append(.send(notification, to: server)) }
        answered = [:]
    }

    package mutating func step(_ event: Event, at now: Instant, into effects: inout [Effect]) {
        switch event {
        case .received(let incoming, let sender):
            guard membership.verifier.voters.contains(sender) else {
                if incoming.state == .looking { answerNonVoter(sender, at: now, into: &effects) }
                return
            }
            peers.record(incoming, from: sender)
            reportConflict(with: sender, incoming, into: &effects)
            if state == .looking, hasLostCandidate(incoming, from: sender) {
                vote(in: round &+ 1, at: now, into: &effects)
            }
            if !reconsiderAbstaining(at: now, into: &effects) {
                receive(incoming, from: sender, at: now, into: &effects)
            }
        case .found(let server):
            // A reconnection means that the server has restarted or the network has recovered, so
            // the server may be elected again. A first connection implies neither.
            if peers.unreachable.remove(server) != nil { failed.servers.removeAll { $0 == server } }
        case .lost(let server):
            peers.unreachable.insert(server)
            reconsiderAbstaining(at: now, into: &effects)
            if finalizeAt != nil { judge(at: now, into: &effects) }
        case .deadlinePassed:
            reconsiderAbstaining(at: now, into: &effects)
            if state == .looking { deadlinePassed(at: now, into: &effects) }
        }
    }

    private mutating func deadlinePassed(at now: Instant, into effects: inout [Effect]) {
        if let finalizeAt {
            guard finalizeAt <= now else { return }
            if longerLogs(than: vote).isEmpty {
                decide(vote, into: &effects)
            } else {
                self.finalizeAt = nil
            }
        } else if let yieldsUntil, yieldsUntil <= now, vote == .nobody {
            self.yieldsUntil = nil
            vote(in: round &+ 1, at: now, into: &effects)
        } else if let resendAt, resendAt <= now {
            interval = min(interval * 2, settings.voteInterval)
            self.resendAt = now.adding(milliseconds: interval)
            if !isAbstaining, vote.leader == settings.server, isUnlisted {
                vote(in: round &+ 1, at: now, into: &effects)
            } else {
                broadcast(into: &effects)
            }
        }
    }

    /// Begins a round with this server's own vote.
    private mutating func vote(in round: Int64, at now: Instant, into effects: inout [Effect]) {
        (self.round, tally, finalizeAt, initialVote) = (round, VoteTally(), nil, ownVote)
        propose(initialVote, into: &effects)
        judge(at: now, into: &effects)
    }

    /// Starts or stops abstaining, and then reprocesses the other servers' votes.
    ///
    /// - Returns: whether `isAbstaining` changed.
    @discardableResult
    private mutating func reconsiderAbstaining(at now: Instant, into effects: inout [Effect])
        -> Bool
    {
        guard state == .looking, isAbstaining != mustAbstain(at: now) else { return false }
        isAbstaining.toggle()
        vote(in: round, at: now, into: &effects)
        for (sender, incoming) in peers.votes.sorted(by: { $0.key < $1.key }) {
            receive(incoming, from: sender, at: now, into: &effects)
        }
        return true
    }

    private mutating func reportConflict(
        with sender: ServerID, _ incoming: Notification, into effects: inout [Effect]
    ) {
        guard conflicts(with: sender), let theirs = peers.summaries[sender] else {
            conflicting.remove(sender)
            return
        }
        let conflict = QuorumPeer.Conflict(
            other: sender, committed: own.committed, theirs: max(theirs.committed, theirs.last))
        if conflicting.insert(sender).inserted { effects.append(.report(.conflict(conflict))) }
        if state == .looking, incoming.state != .looking, !isExcluded {
            isExcluded = true
            effects.append(.report(.excluded(conflict)))
        }
    }

    /// Answers a LOOKING non-voter. Two LOOKING servers would answer each other forever, so until a
    /// leader is elected each non-voter gets one answer per interval.
    private mutating func answerNonVoter(
        _ sender: ServerID, at now: Instant, into effects: inout [Effect]
    ) {
        if state == .looking {
            let since = now.adding(milliseconds: -settings.minimumNotificationInterval)
            if let last = answered[sender], last > since { return }
            if answered.count == Self.maximumAnswers {
                answered = answered.filter { $0.value > since }
            }
            guard answered.count < Self.maximumAnswers else { return }
            answered[sender] = now
        }
        effects.append(.send(notification, to: sender))
    }

    /// Checks the invariants that hold after every event while this server looks for a leader.
    func checkInvariants() {
        precondition(state == .looking, "a decided election has ended")
        precondition(deadline != nil, "an undecided server repeats its vote")
        precondition(!isAbstaining || finalizeAt == nil, "an abstaining voter elects nobody")
        precondition(
            own.standing != .damaged || initialVote.zxid < .zero,
            "a damaged voter is not a candidate")
    }

    var notification: Notification {
        var summary = own
        if let proposed = membership.proposed, !membership.mayLead(vote.leader),
            proposed.voters.contains(vote.leader)
        {
            summary.proposedConfiguration = proposed.text
        }
        return Notification(
            state: state, leader: vote.leader, zxid: vote.zxid, electionEpoch: round,
            peerEpoch: vote.peerEpoch, configuration: membership.committed.text,
            summary: own.status == nil ? nil : summary)
    }

    func broadcast(into effects: inout [Effect]) {
        for server in membership.verifier.voters where server != settings.server {
            effects.append(.send(notification, to: server))
        }
    }
}
