package import AviaryWire

/// Finds a server whom a quorum wants to lead; then answers those that still look for one.
///
/// Source: FastLeaderElection.lookForLeader and WorkerReceiver.run, ZooKeeper 3.9.5. A vote for
/// oneself is counted at once instead of being sent through a queue. Deviations: better votes are not
/// waited for where nobody is left who could cast one; who casts a worse vote in this round is told of
/// this one at once, not when it is repeated; and what is heard does not put off the next sending.
/// There, a server that has missed all votes of the round and asks a little more often than the others
/// keeps them from ever telling it.
package struct FastLeaderElection: Hashable, Sendable {
    package enum Event: Hashable, Sendable {
        case received(Notification, from: ServerID)
        /// There is no connection to a server any more, or there is one.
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
    /// As it was when something last happened here; `DurableState` has it.
    private(set) var membership: Membership
    /// Kept over all rounds of the process's life, and not beyond it.
    package var round: Int64 = 0
    package var state = Notification.State.looking
    /// What this server wants; once the state is not `looking`, what was decided.
    package var vote = Vote.nobody
    var initialVote = Vote.nobody
    /// Votes of this round.
    var tally = VoteTally()
    /// Votes of servers that have a leader already, of whichever round.
    var established = VoteTally()
    /// When the vote is decided unless a better one comes.
    var finalizeAt: Instant?
    var resendAt: Instant?
    private(set) var startedAt = Instant(milliseconds: 0)
    private var interval: Int64 = 0
    /// Voters that cannot be heard for now.
    private(set) var unreachable: [ServerID] = []
    /// Whose votes are of another history.
    var acquaintances: Acquaintances
    /// Why this server holds its vote back, if it does.
    private(set) var patience: Patience?
    private let mayHaveLostData: Bool
    /// Whether this voter began the election without data that it may have had.
    private var isBlankVoter = false
    private(set) var candidacy = Candidacy()
    var failed = FailedLeaders()
    /// Whether the last role ended before it served, so that what is known of the others is recent.
    var hasFailedToFollow = false
    /// Whether the last role ended because of this server's disk, or at an operator's request.
    var yields = false
    /// Whether a reconfiguration has named the leader.
    private(set) var isAppointment = false
    /// Servers without a vote that were answered while looking, and when.
    private var answered: [Answer] = []

    private struct Answer: Hashable, Sendable {
        let server: ServerID
        let at: Instant
    }

    /// - Parameter mayHaveLostData: see `Patience`.
    package init(_ settings: QuorumSettings, mayHaveLostData: Bool = false) {
        self.settings = settings
        membership = settings.membership
        acquaintances = Acquaintances(of: settings.server)
        self.mayHaveLostData = mayHaveLostData
    }

    /// When `deadlinePassed` is due.
    package var deadline: Instant? {
        guard state == .looking, let due = finalizeAt ?? resendAt else { return nil }
        return min(due, patience?.end ?? due)
    }

    /// Begins a new round.
    ///
    /// - Parameters:
    ///   - lastZxid: the end of the log, as far as it would outlive a crash.
    ///   - summary: what there is; nil if only the log's end is known.
    package mutating func start(
        lastZxid: Zxid, currentEpoch: Int64, summary: LogSummary? = nil,
        condition: DataCondition = .sound,
        at now: Instant,
        into effects: inout [Effect]
    ) {
        round &+= 1
        startedAt = now
        isAppointment = false
        state = .looking
        acquaintances.begin(with: summary, lastZxid: lastZxid, currentEpoch: currentEpoch)
        // Who had data at the last election may be down now, so all are waited for again.
        let hasNothing = mayHaveLostData && lastZxid == .zero && currentEpoch == 0
        isBlankVoter = hasNothing && membership.isVoter
        patience = isBlankVoter ? Patience(settings, membership) : nil
        patience?.begin(at: now, into: &effects)
        candidacy = Candidacy(
            own: Vote(leader: settings.server, zxid: lastZxid, peerEpoch: currentEpoch),
            required: condition.lostHistory)
        if settings.joinsOnly, candidacy.stands, lastZxid <= .zero, currentEpoch == 0 {
            candidacy.required = LogSummary(last: .zero, committed: .zero)
        }
        if condition == .suspect || yields && currentEpoch > 0 {
            candidacy.yieldsUntil = now.adding(milliseconds: settings.silenceLimit)
        }
        initialVote = ownVote
        tally.clear()
        established.clear()
        answered.removeAll()
        finalizeAt = nil
        interval = settings.minimumNotificationInterval
        resendAt = now.adding(milliseconds: interval)
        propose(initialVote, into: &effects)
        judge(at: now, into: &effects)
    }

    private var ownVote: Vote {
        guard membership.isVoter, membership.mayLead(settings.server) || mustLeadAsProposedVoter
        else { return .nobody }
        if patience != nil { return Vote(leader: settings.server, zxid: .none, peerEpoch: 0) }
        return candidacy.stands ? candidacy.own : .nobody
    }

    /// What this server has may have grown since the election.
    mutating func update(_ summary: LogSummary) { acquaintances.update(summary) }

    mutating func update(_ membership: Membership) { self.membership = membership }

    /// A reconfiguration names the leader, so that nobody is asked.
    ///
    /// Source: QuorumPeer.updateVote, ZooKeeper 3.9.5.
    mutating func appoint(
        _ leader: ServerID, lastZxid: Zxid, currentEpoch: Int64, summary: LogSummary,
        into effects: inout [Effect]
    ) {
        acquaintances.begin(with: summary, lastZxid: lastZxid, currentEpoch: currentEpoch)
        tally.clear()
        established.clear()
        let vote = Vote(leader: leader, zxid: lastZxid, peerEpoch: currentEpoch)
        initialVote = vote
        isAppointment = true
        decide(vote, into: &effects)
    }

    /// This server does not follow this leader in this epoch.
    mutating func refuse(_ leader: ServerID, in epoch: Int64) {
        acquaintances.refuse(leader, in: epoch)
    }

    /// The leader is followed, or leads: from now on all its servers name the same epoch.
    ///
    /// Source: QuorumPeer.updateElectionVote, ZooKeeper 3.9.5.
    package mutating func confirm(epoch: Int64) {
        vote.peerEpoch = epoch
        failed = FailedLeaders()
    }

    package mutating func step(
        _ event: Event, at now: Instant, into effects: inout [Effect]
    ) {
        switch event {
        case .received(let notification, let sender):
            unreachable.removeAll { $0 == sender }
            receive(notification, from: sender, at: now, into: &effects)
        case .found(let server):
            unreachable.removeAll { $0 == server }
            // It has restarted, or the network is back.
            failed.servers.removeAll { $0 == server }
        case .lost(let server):
            if !unreachable.contains(server) { unreachable.append(server) }
            if finalizeAt != nil { judge(at: now, into: &effects) }
        case .deadlinePassed:
            guard state == .looking else { return }
            if let patience, patience.isOver(at: now) { endPatience(at: now, into: &effects) }
            if let finalizeAt {
                if finalizeAt <= now { decide(vote, into: &effects) }
            } else if let end = candidacy.yieldsUntil, end <= now, vote == .nobody {
                candidacy.yieldsUntil = nil
                initialVote = ownVote
                giveUpVote(at: now, into: &effects)
            } else if let resendAt, resendAt <= now {
                broadcast(into: &effects)
                interval = min(interval * 2, settings.voteInterval)
                self.resendAt = now.adding(milliseconds: interval)
            }
        }
    }

    private mutating func receive(
        _ heard: Notification, from sender: ServerID, at now: Instant,
        into effects: inout [Effect]
    ) {
        guard membership.verifier.voters.contains(sender) else {
            answerOutsider(sender, at: now, into: &effects)
            return
        }
        acquaintances.hear(
            heard, from: sender, isLooking: state == .looking, into: &effects)
        if state == .looking, isBlankVoter { reconsiderSides(at: now, into: &effects) }
        if state == .looking, isForEarlierLife(heard, of: sender) || followsAnother(heard, sender) {
            giveUpVote(at: now, into: &effects)
        }
        guard state == .looking else {
            if heard.state == .looking { effects.append(.send(notification, to: sender)) }
            return
        }
        patience?.hear(heard, from: sender)
        if let patience, patience.isOver(at: now) {
            // This vote is among those that are looked at again.
            return endPatience(at: now, into: &effects)
        }
        if heard.state == .looking, heard.electionEpoch < round {
            effects.append(.send(notification, to: sender))
        }
        // A vote for this server with a log that it has not was cast for an earlier life of it, before it
        // lost its disk.
        let isForEarlierLife = heard.leader == settings.server && heard.zxid > initialVote.zxid
        // A server that is to vote soon, and does not know it, has a round all the same.
        let isForSomebody = heard.leader != Vote.nobody.leader
        guard !isForSomebody || membership.verifier.voters.contains(heard.leader),
            !isForEarlierLife,
            !acquaintances.areStrangers(sender, heard.leader)
        else { return }
        let cast = CastVote(
            vote: Vote(heard),
            electionEpoch: heard.electionEpoch, state: heard.state, version: heard.version)
        if heard.state == .looking, ignores(cast.vote, at: now) {
            return withdrawVote(of: sender, for: cast)
        }
        if membership.isVoter, heard.state == .looking, heard.electionEpoch == round,
            vote.isBetter(than: cast.vote, in: membership.verifier)
        {
            // It began to look after this vote was sent, and has missed it.
            effects.append(.send(notification, to: sender))
        }
        if finalizeAt != nil {
            // Only a better vote makes a decision wait that is as good as made.
            let isBetter = cast.vote.isBetter(than: vote, in: membership.verifier)
            // Apache's servers restart the wait at each vote, and this one keeps step with them.
            if heard.summary == nil { finalizeAt = now.adding(milliseconds: settings.finalizeWait) }
            guard isBetter || cast.agrees(with: ownCast) else { return }
        }
        switch heard.state {
        case .looking: count(cast, of: sender, at: now, into: &effects)
        case .observing: break
        case .following, .leading: join(cast, of: sender, at: now, into: &effects)
        }
    }

    /// Voters come back with other disks, so the history that most of them share can change.
    private mutating func reconsiderSides(at now: Instant, into effects: inout [Effect]) {
        guard patience == nil || acquaintances.hasOutsiders else { return }
        // Also while this voter is already waiting: the call updates the outsiders and reports a conflict.
        let takesSides = acquaintances.sides(into: &effects)
        guard !takesSides, patience == nil else { return }
        patience = Patience(settings, membership)
        patience?.begin(at: now, into: &effects)
        initialVote = ownVote
        giveUpVote(at: now, into: &effects)
    }

    /// Whether the favourite has come back with another disk.
    private func isForEarlierLife(_ heard: Notification, of sender: ServerID) -> Bool {
        guard sender == vote.leader, sender != settings.server, heard.state == .looking else {
            return false
        }
        let last = heard.leader == sender ? heard.zxid : vote.zxid
        return acquaintances.areStrangers(sender)
            || LogSummary(of: sender, in: heard)?.last ?? last < vote.zxid
    }

    /// Whether the favourite has decided for another leader in this round, so that it will not lead.
    private func followsAnother(_ heard: Notification, _ sender: ServerID) -> Bool {
        sender == vote.leader && heard.state == .following && heard.electionEpoch == round
    }

    /// Nobody can follow who is voted for, and who knows it never comes to this round.
    private mutating func giveUpVote(at now: Instant, into effects: inout [Effect]) {
        round &+= 1
        tally.clear()
        finalizeAt = nil
        propose(initialVote, into: &effects)
        judge(at: now, into: &effects)
    }

    /// The vote counts from here on, as do those that were heard in the meantime.
    private mutating func endPatience(at now: Instant, into effects: inout [Effect]) {
        guard let patience else { return }
        if !acquaintances.sides(into: &effects) {
            self.patience?.prolong(at: now)
            return
        }
        self.patience = nil
        candidacy.floorUntil = patience.end ?? now
        for held in patience.votes where !acquaintances.areStrangers(held.sender, held.vote.leader)
        {
            let vote = Vote(held.vote)
            if vote.isBetter(than: candidacy.floor, in: membership.verifier),
                !acquaintances.lacksCommittedOfOthers(vote, in: membership.verifier)
            {
                candidacy.floor = vote
            }
        }
        // With votes of different weights this server could elect itself.
        if membership.verifier.isQuorum([settings.server]), candidacy.own.isBehind(candidacy.floor)
        {
            candidacy.yieldsUntil = candidacy.floorUntil
        }
        if !patience.awaited.isEmpty {
            effects.append(.report(.awaitedInVain(patience.awaited)))
        }
        initialVote = ownVote
        propose(initialVote, into: &effects)
        judge(at: now, into: &effects)
        for held in patience.votes where state == .looking {
            receive(held.vote, from: held.sender, at: now, into: &effects)
        }
    }

    /// A server that votes on nothing may still ask. While nothing is decided, two that both look
    /// would answer each other for ever, so then it is answered once an interval.
    private mutating func answerOutsider(
        _ sender: ServerID, at now: Instant, into effects: inout [Effect]
    ) {
        if state == .looking {
            let since = now.adding(milliseconds: -settings.minimumNotificationInterval)
            answered.removeAll { $0.at <= since }
            let isAnswered = answered.contains { $0.server == sender }
            guard !isAnswered, answered.count < Self.maximumAnswers else { return }
            answered.append(Answer(server: sender, at: now))
        }
        effects.append(.send(notification, to: sender))
    }

    private static let maximumAnswers = 256

    // MARK: Sending

    var ownCast: CastVote {
        CastVote(
            vote: vote, electionEpoch: round, state: .looking,
            version: Notification.currentVersion)
    }

    private var notification: Notification {
        Notification(
            state: state, leader: vote.leader, zxid: vote.zxid, electionEpoch: round,
            peerEpoch: vote.peerEpoch, configuration: membership.committed.text,
            summary: acquaintances.told)
    }

    func broadcast(into effects: inout [Effect]) {
        for server in membership.verifier.voters where server != settings.server {
            effects.append(.send(notification, to: server))
        }
    }
}
