package import AviaryWire
import DequeModule

/// One member's ZAB state machine. It has no data tree and does no I/O: it takes events and emits
/// effects, which are declared in `QuorumPeer+Effects.swift`.
///
/// Source: QuorumPeer.run, ZooKeeper 3.9.5.
package struct QuorumPeer: ~Copyable, Sendable {
    private let settings: QuorumSettings
    /// A standalone server: an ensemble of one, without epochs or elections.
    private let isAlone: Bool
    private var durable: DurableState
    private var election: FastLeaderElection
    private var electionEffects: [FastLeaderElection.Effect] = []
    private var lastLink = LinkID(0)
    private var phase = Phase(.idle)
    package private(set) var role = Role.looking
    /// When `deadlinePassed` is due. It is stored, because the driver asks after every read too.
    package private(set) var deadline: Instant?
    /// Why this server last stopped leading or following.
    package private(set) var lastStepDownReason: StepDownReason?
    /// An epoch that the next epoch must exceed. A voter reported it after this server had already
    /// chosen a lower epoch.
    private var epochToPass: Int64 = 0
    /// How many consecutive attempts to lead or follow failed before this server began serving.
    private var failures = 0
    /// When the last attempt began, after any backoff.
    private var attemptedAt = Instant(milliseconds: 0)
    /// The leader that a reconfiguration designated, which needs no election.
    private var appointed: ServerID?
    /// The hand-over that this follower expects, until it next looks for a leader.
    private var handOver: (epoch: Int64, successors: [ServerID])?
    private var succession: SuccessionPlanner
    package private(set) var statistics = QuorumStatistics()
    /// When this server began to look for a leader, and when the election ended.
    private var lookingSince = Instant(milliseconds: 0)
    private var electedAt = Instant(milliseconds: 0)
    /// When a leader next sends its vote to absent voters.
    private var nextContact = Instant(milliseconds: 0)
    /// The last role that served; nil if its leader did not log moves, or connections are not held.
    package private(set) var lastService: LastService?
    /// The epoch of the last role that served, unless its leader or quorum had fallen silent.
    private var epochEndedInContact: Int64?
    /// An existential forces the compiler to pass a peer by address, instead of copying it.
    private let isHandedOnByAddress: any Sendable = true

    /// The longest time, in milliseconds, that a learner can stay connected without catching up.
    package var maximumLearnerLag: Int64 {
        settings.initTime + 2 * settings.lagLimit(isObserver: true)
    }

    package init(_ settings: QuorumSettings, _ recovered: Recovered) {
        self.settings = settings
        isAlone = false
        durable = DurableState(recovered, settings)
        election = FastLeaderElection(settings)
        succession = SuccessionPlanner(settings)
    }

    /// A standalone server.
    package init(alone server: ServerID, lastZxid: Zxid) {
        var settings = QuorumSettings(
            server: server, ensemble: EnsembleConfiguration(voters: [server]))
        // There are no elections, so session moves need not be logged.
        settings.holdsConnections = false
        self.settings = settings
        isAlone = true
        durable = DurableState(Recovered(lastZxid: lastZxid), settings)
        durable.keepsHistory = false
        election = FastLeaderElection(settings)
        succession = SuccessionPlanner(settings)
    }

    package mutating func step(_ event: Event, at now: Instant, into effects: inout [Effect]) {
        // Runs are the most frequent events, and change neither the role nor the deadline.
        switch event {
        case .propose(let run):
            if phase.propose(run, at: now, &durable, into: &effects) { return }
        case .forward: return phase.step(event, at: now, &durable, into: &effects)
        default:
            prepare(for: event, at: now, into: &effects)
            phase.step(event, at: now, &durable, into: &effects)
        }

        settle(at: now, into: &effects)
        if isAlone { return }
        let (electing, serving) = (election.deadline, phase.deadline)
        deadline = electing.map { min($0, serving ?? $0) } ?? serving
    }

    /// Handles the part of an event that is the same in every role, before the role sees it.
    private mutating func prepare(for event: Event, at now: Instant, into effects: inout [Effect]) {
        switch event {
        case .started: start(at: now, into: &effects)
        case .deadlinePassed: deadlinePassed(at: now, into: &effects)
        case .vote(let notification, let sender):
            if notification.summary.map({ !$0.isNew }) ?? (notification.zxid > .zero) {
                election.peers.foundingAt = nil
                durable.noteEnsembleExists(into: &effects)
            }
            if membership.verifier.voters.contains(sender) {
                succession.noteVote(from: sender, at: now)
            }
            election.own = durable.summary
            adoptMembers(from: notification, of: sender, at: now, into: &effects)
            adoptProposal(from: notification, into: &effects)
            elect(.received(notification, from: sender), at: now, into: &effects)
        case .voterLost(let server): elect(.lost(server), at: now, into: &effects)
        case .voterFound(let server): elect(.found(server), at: now, into: &effects)
        case .handOverRequested(let epoch, let successor):
            guard role != .looking, phase.epoch == epoch else { break }
            succession.suspend(at: now)
            if case .following = role { handOver = (epoch, [successor ?? settings.server]) }
        case .succession(let event): plan(event, at: now, into: &effects)
        case .persisted(let zxid): durable.hasPersisted(zxid)
        case .epochsSaved: durable.haveSavedEpochs()
        case .truncated(let zxid): durable.hasTruncated(after: zxid)
        case .treeReloaded: durable.hasReloaded()
        case .snapshotInstalled(let zxid): durable.hasInstalled(zxid)
        default: break
        }
    }

    /// Whether this server leads, and its epoch has a zxid left after this one. If not, a run must
    /// end here.
    package func mayPropose(after zxid: Zxid) -> Bool {
        phase.part == .leading && zxid.counter < settings.endOfEpoch - 1
    }

    package var stage: MemberStage { MemberStage(phase, membership) }
    package var voterCount: Int { membership.verifier.voters.count }

    package var membership: Membership { durable.membership }

    package var condition: DataCondition { durable.condition }

    package var isReplacingLog: Bool { durable.isReplacing }

    package var summary: LogSummary { durable.summary }

    /// Whether this server has left its role, and cannot take another before its disk catches up.
    package var isWaitingForDisk: Bool { phase.part == .leaving }

    /// Whether the other members have a leader whose history conflicts with this server's.
    package var isExcluded: Bool {
        // A damaged member's votes contain no log position, so it detects a conflict only when it
        // connects to the leader.
        guard case .committedMissing = lastStepDownReason, role == .looking, waiting == nil
        else { return election.isExcluded }
        return true
    }

    /// The reason why the voters cannot elect a leader; nil if there is none, or they are merely
    /// too few.
    package var waiting: Waiting? { phase.part == .looking ? election.waiting : nil }

    /// How far the log is known to be committed; nil if this process has not served.
    package var commitPoint: Zxid? { durable.servedEpoch == nil ? nil : durable.commitPoint }

    package func checkInvariants() {
        durable.checkInvariants()
        phase.leader?.checkInvariants(durable)
        phase.learner?.checkInvariants(durable)
        if phase.part == .looking { election.checkInvariants() }
        precondition(
            role == .looking || !condition.isRecovering, "a recovering member does not serve")
    }

    /// The confirmation round for a sync that arrives now at this leader; 0 if it needs none.
    package var nextSyncRound: Int64 {
        isAlone ? 0 : phase.leader?.round(following: [settings.server], membership) ?? 0
    }

    /// Whether this learner's leader understands Aviary's own packets.
    package var followsAviary: Bool { phase.learner?.followsAviary == true }

    /// Whether connections are held, and the current leader logs each move of a session.
    package var logsMoves: Bool {
        settings.holdsConnections && phase.learner?.masterLogsMoves != false
    }

    /// Whether the log has every move of a session since the start of an epoch whose leader logged
    /// them. This member may have missed a leader in between.
    package func hasAllMoves(since epoch: Int64) -> Bool {
        let others = membership.verifier.voters.filter { $0 != settings.server }
        return logsMoves
            && (phase.epoch <= epoch + 1
                || others.allSatisfy { election.peers.summaries[$0]?.logsMoves == true })
    }

    /// Asks the next leaders not to send a snapshot before this time, in monotonic milliseconds.
    package mutating func holdClients(until time: Int64) {
        durable.holdsClientsUntil = max(durable.holdsClientsUntil, Instant(milliseconds: time))
    }

    /// Whether the voters that this server has not lost contact with are a quorum.
    package var mayReachQuorum: Bool {
        membership.verifier.isQuorum(
            membership.verifier.voters.filter { !election.peers.unreachable.contains($0) })
    }

    /// The shortest recent round trip to the leader; nil if it is unknown.
    package var roundTripMilliseconds: Int64? {
        role == .leading ? 0 : phase.learner?.service?.roundTrips.min()
    }

    /// How much longer `leaderPriority` is suspended or backs off; nil if it is not set.
    package func priorityWaitMilliseconds(at now: Instant) -> Int64? {
        settings.priorities.isEmpty ? nil : succession.backoff.milliseconds(after: now)
    }

    package var handOverObstacle: HandOverObstacle? { role == .leading ? succession.obstacle : nil }

    /// Whether a handover may come, since a voter has a higher priority than the leader. The driver then
    /// reports `disksProbed` every second.
    package var wantsDiskProbes: Bool {
        let leading = settings.priorities[phase.learner?.leader ?? settings.server]
        return role != .looking && membership.isVoter
            && membership.verifier.voters.contains { settings.priorities[$0] > leading }
    }

    /// Whether this is an observer whose requests reach the leader through a follower.
    package var hasObserverMaster: Bool { settings.usesObserverMasters && membership.isObserver }

    package var lastApplied: Zxid { durable.applied }
    package var lastPersisted: Zxid { durable.persisted }

    /// Like `nextSyncRound`, for a request that a learner has forwarded.
    package func nextSyncRound(over link: LinkID) -> Int64 {
        phase.leader?.round(askedOver: link, membership) ?? 0
    }

    package var confirmedRound: Int64 { phase.leader?.rounds.confirmed ?? 0 }

    /// For a new leader. If it does not know how the previous epoch ended, it assumes a silent leader.
    package var expiryGrace: ExpiryGrace {
        if voterCount == 1 || !settings.applies(.expiryGrace) { return ExpiryGrace() }
        let wasSilent = phase.leader?.initialEpoch != epochEndedInContact
        return ExpiryGrace(
            overlap: settings.overlap(
                hasLegacyVoters: election.peers.hasLegacyVoters(in: membership.verifier)),
            searchLimit: wasSilent && settings.holdsConnections ? settings.searchLimit : 0)
    }

    /// The latest epoch of this member's history that follows a possible loss of writes; 0 if there is
    /// none. No session from before that epoch may be served again.
    package var lossEpoch: Int64 {
        let epoch = durable.lineage.lossEpoch
        let isIgnored = !applies(.lossMark) || epoch != phase.epoch && !applies(.lossSuccession)
        return isIgnored ? 0 : epoch
    }

    /// Whether a leader has answered this learner, or a quorum has connected to this leader.
    package var hasFoundLeader: Bool {
        if let stage = phase.learner?.stage { return stage != .connecting && stage != .introduced }
        return phase.leader?.stage ?? .gathering > .gathering
    }

    package func applies(_ safeguard: Safeguard) -> Bool { settings.applies(safeguard) }

    /// Whether the synchronized followers form a quorum of a configuration. False unless this
    /// server leads.
    package func canDecide(in next: EnsembleConfiguration) -> Bool {
        phase.leader?.canDecide(in: next) ?? false
    }

    /// The ACK latencies of this server's learners; nil unless it leads.
    package var acknowledgementTimes: AcknowledgementTimes? { phase.leader?.acknowledgementTimes }

    package mutating func resetStatistics() {
        statistics = QuorumStatistics()
        phase.resetStatistics()
    }

    /// The numbers of learners; nil unless this server leads.
    package var learnerCounts: LearnerCounts? { phase.leader?.learnerCounts(membership) }

    /// This server's learners; empty unless it leads.
    package var learners: [LearnerView] { phase.leader?.learnerViews ?? [] }

    /// The zxid after which learners may need the log; nil in a standalone server. A catch-up that
    /// begins in memory continues in the log if writes overtake it, so the two must leave no gap.
    package var neededLog: Zxid? {
        guard durable.keepsHistory else { return nil }
        let handlers = phase.leader?.handlers ?? phase.learner?.observerMaster?.handlers
        return (handlers ?? []).compactMap(\.neededLog).reduce(durable.history.base, min)
    }

    private mutating func start(at now: Instant, into effects: inout [Effect]) {
        guard phase.part == .idle else { return }
        if isAlone {
            phase = Phase(leading: Leader(alone: settings, lastZxid: durable.persisted))
            role = .leading
            effects.append(.changed(.leading))
        } else {
            election.peers.foundingAt = settings.foundingDelay.map(now.adding)
            election.startupWaitEnd = now.adding(milliseconds: settings.startupWait)
            look(at: now, into: &effects)
        }
    }

    private mutating func deadlinePassed(at now: Instant, into effects: inout [Effect]) {
        elect(.deadlinePassed, at: now, into: &effects)
        for (learner, echo) in phase.takeDelayedEchoes(at: now) {
            election.own = durable.summary
            var vote = election.notification
            vote.summary?.echo = echo
            effects.append(.vote(vote, to: learner))
        }
        if role == .leading, succession.isReviewDue(at: now), let leader = phase.leader,
            succession.review(leader, durable.membership, at: now, into: &effects)
        {
            phase.resign()
        }
        guard !isAlone, role == .leading, nextContact <= now else { return }
        nextContact = now.adding(milliseconds: settings.silenceLimit)
        // Send the vote unprompted: an absent voter may have an empty disk and an outdated member
        // list, and so not know which servers to contact.
        election.own = durable.summary
        let present = phase.leader?.servers { _ in true } ?? []
        for voter in membership.verifier.voters where !present.contains(voter) {
            effects.append(.vote(election.notification, to: voter))
        }
    }

    private mutating func plan(
        _ event: SuccessionEvent, at now: Instant, into effects: inout [Effect]
    ) {
        switch event {
        case .announced(let message):
            guard case .following(let leader) = role else { return }
            handOver = message.successors.isEmpty ? nil : (phase.epoch, message.successors)
            let candidacy = succession.answer(
                message, observers: phase.learner?.observerMaster, at: now)
            phase.learner?.send(.candidacy(candidacy), into: &effects)
            // Followers have no other contact, so a vote shows a possible successor that this one can reach it.
            election.own = durable.summary
            for voter in membership.verifier.voters
            where settings.priorities[voter] > 0 && voter != leader && voter != settings.server {
                effects.append(.vote(election.notification, to: voter))
            }
        case .answered(let candidacy, let server, let link):
            if succession.note(candidacy, of: server, over: link, at: now) {
                effects.append(.report(.prioritiesDiffer(server)))
            }
        case .disksProbed(let milliseconds): succession.noteDisks(syncMilliseconds: milliseconds)
        case .drainBegan: succession.isStopping = true
        case .clientsLeft:
            guard role == .leading, let leader = phase.leader else { return }
            succession.announceStop(of: leader, durable.membership, at: now, into: &effects)
        case .drainEnded: if role == .leading, voterCount > 1 { phase.resign() }
        }
    }

    // MARK: Phases

    private mutating func look(at now: Instant, into effects: inout [Effect]) {
        beginLooking(at: now)
        election.hasFailedToFollow = failures > 0
        election.isTorn = condition == .torn
        let successors = handOver.take()?.successors ?? [settings.server]
        let hasSteppedBack =
            lastStepDownReason == .diskStalled || lastStepDownReason == .handOverRequested
            || lastStepDownReason == .resigned || succession.isStopping
            || !successors.contains(settings.server)
        election.start(
            lastZxid: durable.persisted, currentEpoch: durable.historyEpoch,
            summary: durable.summary,
            yields: condition == .suspect || hasSteppedBack && durable.historyEpoch > 0,
            at: now, into: &electionEffects)
        carryOut(at: now, into: &effects)
    }

    private mutating func beginLooking(at now: Instant) {
        phase = Phase(.looking)
        lookingSince = now
        statistics.lookingCount += 1
        election.membership = durable.membership
    }

    private mutating func elect(
        _ event: FastLeaderElection.Event, at now: Instant, into effects: inout [Effect]
    ) {
        if phase.part == .idle { return }
        election.membership = durable.membership
        election.step(event, at: now, into: &electionEffects)
        carryOut(at: now, into: &effects)
    }

    private mutating func carryOut(at now: Instant, into effects: inout [Effect]) {
        var ordered: [FastLeaderElection.Effect] = []
        swap(&ordered, &electionEffects)
        for effect in ordered {
            switch effect {
            case .send(let notification, let server):
                // No vote is sent until the disk has caught up.
                if phase.part == .leaving { continue }
                effects.append(.vote(notification, to: server))
            case .decided(let vote): take(vote, at: now, into: &effects)
            case .report(let report): effects.append(.report(report))
            }
        }
    }

    /// Adopts a newer version of the ensemble's configuration from a vote, so that this server does
    /// not lead with an older version. A server that has a leader gets its configurations from that
    /// leader instead.
    ///
    /// Rule 8 applies. An empty member (one without transactions) conflicts with no history, so its
    /// member list may come from a different history. Members with data therefore do not adopt an
    /// empty member's list, and an empty member replaces its list with that of a serving ensemble.
    /// Once an empty member has a history id, it accepts a different history's list only from a
    /// leader. It also ignores empty members that have no history id, because they may be relaying
    /// a different history's list.
    ///
    /// Source: FastLeaderElection's WorkerReceiver.run, ZooKeeper 3.9.5.
    private mutating func adoptMembers(
        from vote: Notification, of sender: ServerID, at now: Instant, into effects: inout [Effect]
    ) {
        let membership = durable.membership
        guard let text = vote.configuration, text != membership.committed.text,
            phase.part == .looking || !membership.mayChange
        else { return }
        let own = election.own
        let theirs = LogSummary(of: sender, in: vote) ?? election.peers.summaries[sender]
        // A learner speaks for its leader if this server's list would never make it ask that leader.
        let speaksForLeader =
            vote.state == .leading
            || vote.state != .looking && !membership.verifier.voters.contains(vote.leader)
        let overrules = !own.hasData && speaksForLeader && theirs?.hasData == true
        let isForeign =
            theirs.map {
                let mustHaveData = own.hasData || own.history != nil && $0.history == nil
                return $0.conflicts(with: own) || mustHaveData && !$0.hasData
                    || own.last <= .zero && $0.hasOtherID(than: own)
            } == true && !overrules
        guard !isForeign || !settings.applies(.candidateCheck),
            let next = try? EnsembleConfiguration(received: text),
            durable.activate(next, overrules: overrules, into: &effects)
        else { return }
        if phase.part == .looking, !next.hasSameVotes(as: membership.committed) {
            look(at: now, into: &effects)
        }
    }

    /// Learns of a proposed configuration from a vote for one of its new voters, which this server
    /// could otherwise neither elect nor reach. That is safe, since a proposal only adds to what a
    /// quorum needs. The next leader confirms or withdraws it.
    private mutating func adoptProposal(from vote: Notification, into effects: inout [Effect]) {
        guard phase.part == .looking, let theirs = vote.summary,
            let text = theirs.proposedConfiguration,
            vote.configuration == membership.committed.text, membership.proposed == nil,
            !theirs.conflicts(with: election.own), !theirs.hasOtherID(than: election.own),
            let next = try? EnsembleConfiguration(received: text), next.version > durable.appended
        else { return }
        durable.propose(next, into: &effects)
    }

    private mutating func take(_ vote: Vote, at now: Instant, into effects: inout [Effect]) {
        statistics.elections.add(now.milliseconds - lookingSince.milliseconds)
        electedAt = now
        if election.failed.passedOverUntil <= now { election.failed = FailedLeaders() }
        if vote.leader == settings.server {
            attemptedAt = now
            durable.withdrawLostProposal(into: &effects)
            var leader = Leader(
                elected: settings, by: election, durable, after: epochToPass, failures: failures,
                at: now)
            leader.advance(&durable, at: now, into: &effects)
            phase = Phase(leading: leader)
            effects.append(.listen)
        } else {
            let backoff = settings.retryDelay(afterFailures: failures)
            attemptedAt = max(now, min(attemptedAt, now).adding(milliseconds: backoff))
            phase = Phase(
                learning: Learner(
                    of: vote.leader, settings, by: election, durable.membership,
                    lastLink: lastLink, failures: failures,
                    delay: attemptedAt.milliseconds - now.milliseconds, at: now, into: &effects))
        }
    }

    /// Acts on the result of a step: announces a new role, or leaves one that has ended.
    private mutating func settle(at now: Instant, into effects: inout [Effect]) {
        if let link = phase.learner?.link { lastLink = link }
        if role == .looking, let serving = phase.serving {
            role = serving
            noteServing(at: now)
            election.own = durable.summary
            election.membership = durable.membership
            election.confirm(epoch: phase.epoch, into: &electionEffects)
            carryOut(at: now, into: &effects)
        }
        if let reason = phase.stepDownReason {
            if let link = phase.learner?.link { effects.append(.disconnectLeader(link)) }
            leave(reason, at: now, into: &effects)
        } else if phase.part == .leaving, durable.isQuiet {
            findLeader(at: now, into: &effects)
        }
    }

    private mutating func noteServing(at now: Instant) {
        succession.beginTerm(
            of: phase.learner?.leader ?? settings.server, among: membership.verifier.voters, at: now
        )
        failures = 0
        nextContact = now.adding(milliseconds: settings.silenceLimit)
        let taken = now.milliseconds - electedAt.milliseconds
        switch role {
        case .following: statistics.followerSyncs.add(taken)
        case .observing: statistics.observerSyncs.add(taken)
        case .leading, .looking: break
        }
    }

    /// Looks for a leader, unless a reconfiguration has named one.
    private mutating func findLeader(at now: Instant, into effects: inout [Effect]) {
        guard let leader = appointed.take() else { return look(at: now, into: &effects) }
        beginLooking(at: now)
        election.own = durable.summary
        election.appoint(
            Vote(leader: leader, zxid: durable.persisted, peerEpoch: durable.historyEpoch),
            into: &electionEffects)
        carryOut(at: now, into: &effects)
    }

    private mutating func endService(at now: Instant) {
        let contact = phase.leader?.rounds.confirmedAt ?? phase.learner?.service?.heardAt
        let wasSilent = contact.map { $0.adding(milliseconds: settings.silenceLimit * 2 / 3) < now }
        epochEndedInContact = wasSilent == true ? nil : phase.epoch
        lastService = (logsMoves ? contact : nil).map {
            LastService(
                epoch: phase.epoch, wasLeader: role == .leading, confirmedAt: $0,
                searchDeadline: applies(.searchLimit)
                    ? now.milliseconds + settings.searchLimit : .max)
        }
        // Observers that hold clients may need this member's log.
        if lastService != nil, settings.usesObserverMasters, membership.isVoter {
            holdClients(until: now.milliseconds + settings.initTime)
        }
    }

    /// A leader that is lost this early has merely lost a race, and has not failed.
    private func isElectionRecent(at now: Instant) -> Bool {
        now < electedAt.adding(milliseconds: settings.silenceLimit / 3)
    }

    /// Tells the operator the harmless cause of a reason, if it has one.
    private func reported(_ reason: StepDownReason, at now: Instant) -> StepDownReason {
        guard role == .looking else {
            let isAnnounced = reason == .leaderLost && handOver?.epoch == phase.epoch
            return isAnnounced ? .leaderHandedOver : reason
        }
        let isEarly = failures < QuorumSettings.commonFailures && isElectionRecent(at: now)
        return isEarly && (reason == .notWanted || reason == .leaderLost) ? .lostRace : reason
    }

    private mutating func leave(
        _ reason: StepDownReason, at now: Instant, into effects: inout [Effect]
    ) {
        lastStepDownReason = reason
        effects.append(.report(.steppedDown(reported(reason, at: now))))
        // Record the commit point now, since no further heartbeat will. If this server has just
        // refused a leader that lacks committed transactions, it needs the commit point to refuse
        // that leader again after a restart.
        durable.noteCommitted(into: &effects)
        switch reason {
        case .committedMissing, .epochPassed:
            if let leader = phase.learner?.leader { election.refused[leader] = phase.epoch }
        case .reconfigured(let leader), .replaced(let leader): appointed = leader
        case .voterAhead(_, let epoch): epochToPass = max(epochToPass, epoch)
        case .leaderLost, .leaderSilent, .leaderStalled:
            if let leader = phase.learner?.leader, !isElectionRecent(at: now) {
                election.failed.servers.removeAll { $0 == leader }
                election.failed.servers.append(leader)
                election.failed.passedOverUntil = now.adding(milliseconds: settings.passOverTime)
            }
        case .notWanted: statistics.unwantedLeaderships += 1
        default: break
        }
        if phase.part == .leading || phase.learner?.observerMaster != nil {
            effects.append(.disconnectLearners)
        }
        if role == .looking {
            failures += 1
        } else {
            if !reason.isPlanned, handOver?.epoch != phase.epoch { statistics.leaderLosses += 1 }
            endService(at: now)
            role = .looking
            effects.append(.changed(.looking))
        }
        durable.reloadTreeIfUnloaded(into: &effects)
        phase = Phase(.leaving)
        if durable.isQuiet { findLeader(at: now, into: &effects) }
    }
}
