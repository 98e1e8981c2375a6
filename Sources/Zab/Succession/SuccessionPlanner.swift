import AviaryWire

/// Chooses a leader's successors: voters with a higher priority, or the best ones when it stops. The
/// election itself is an ordinary one, in which the other voters yield.
struct SuccessionPlanner: Sendable {
    private struct Follower {
        let link: LinkID
        var candidacy: Candidacy
        var heardAt: Instant
        /// Since when it could have taken over.
        var fitSince: Instant?
    }

    private let settings: QuorumSettings
    private(set) var backoff = HandOverBackoff()
    var isStopping = false
    private var disks = DiskFitness.fit
    /// As of a leader's last review.
    private(set) var obstacle: HandOverObstacle?
    private var termStart = Instant(milliseconds: 0)
    /// Whether the current leader is one that the priorities ask for.
    private var isLeaderPreferred = false
    private var nextReview = Instant(milliseconds: .min)
    /// The successors in the last `Succession` that was sent or received.
    private var announced: [ServerID] = []
    private var followers: [ServerID: Follower] = [:]
    /// When each voter's last vote arrived.
    private var heardAt: [ServerID: Instant] = [:]

    private var priorities: LeaderPriorities { settings.priorities }

    init(_ settings: QuorumSettings) { self.settings = settings }

    mutating func beginTerm(of leader: ServerID, among voters: [ServerID], at now: Instant) {
        let isBest = priorities.best(of: voters).contains(leader)
        obstacle = nil
        if isBest { backoff.suspendedUntil = now }
        isLeaderPreferred = isBest || priorities[leader] > 0 && announced.contains(leader)

        termStart = now
        announced = []
        followers = [:]
        heardAt = [:]
    }

    mutating func noteDisks(syncMilliseconds: Int64?) {
        disks = syncMilliseconds.map { $0 > settings.fitSyncLimit ? .slow : .fit } ?? .unwritable
    }

    /// An operator has chosen another leader.
    mutating func suspend(at now: Instant) {
        backoff.suspendedUntil = now.adding(milliseconds: LeaderPriorities.suspension)
    }

    private mutating func noteTerm(at now: Instant) {
        guard isLeaderPreferred,
            termStart.adding(milliseconds: HandOverBackoff.fullTerm * settings.priorityDelay) <= now
        else { return }
        backoff.noteFullTerm(at: now)
        isLeaderPreferred = false
    }

    private func isRecent(_ time: Instant?, at now: Instant) -> Bool {
        time.map { now < $0.adding(milliseconds: settings.silenceLimit) } ?? false
    }

    // MARK: A follower

    mutating func noteVote(from voter: ServerID, at now: Instant) { heardAt[voter] = now }

    mutating func answer(_ message: Succession, observers: ObserverMaster?, at now: Instant)
        -> Candidacy
    {
        backoff.merge(message, at: now)
        // Until the leader has reset its own count, the next merge would undo a reset.
        if message.attempts == 0 { noteTerm(at: now) }
        announced = message.successors
        var candidacy = Candidacy()
        candidacy.reachable = heardAt.keys.sorted().filter { isRecent(heardAt[$0], at: now) }
        (candidacy.priorities, candidacy.isStopping) = (priorities.fingerprint, isStopping)
        candidacy.keepsClients = observers?.wouldKeepClients(at: now) ?? true
        candidacy.disks = disks
        return candidacy
    }

    // MARK: The leader

    /// - Returns: true the first time that a follower turns out to have other priorities.
    @discardableResult
    mutating func note(
        _ candidacy: Candidacy, of server: ServerID, over link: LinkID, at now: Instant
    ) -> Bool {
        let isNew = followers[server]?.link != link
        let since = isNew ? nil : followers[server]?.fitSince
        followers[server] = Follower(
            link: link, candidacy: candidacy, heardAt: now, fitSince: since)
        return isNew && candidacy.priorities != priorities.fingerprint
    }

    func isReviewDue(at now: Instant) -> Bool {
        !priorities.isEmpty && !isStopping && nextReview <= now
    }

    /// A handover takes two reviews, so that the followers know the successors before they lose their leader.
    ///
    /// - Returns: whether the leader steps down now.
    mutating func review(
        _ leader: Leader, _ membership: Membership, at now: Instant,
        into effects: inout [QuorumPeer.Effect]
    ) -> Bool {
        nextReview = now.adding(milliseconds: settings.silenceLimit / 3)
        noteTerm(at: now)

        // Fitness must be unbroken, so one review without it restarts the wait.
        let unfitness = { [self] in self.unfitness(of: $0, under: leader, at: now) }
        let fit = electableFollowers(of: leader, membership, at: now).filter {
            unfitness($0) == nil
        }
        for server in followers.keys.sorted() {
            let since = fit.contains(server) ? followers[server]?.fitSince ?? now : nil
            followers[server]?.fitSince = since
        }

        // A handover for priority is optional. So it needs a successor that has stayed fit for
        // `priorityDelay`, and an election that puts neither the quorum nor a client at risk.
        let proven = fit.filter {
            priorities[$0] > priorities[settings.server]
                && followers[$0]?.fitSince ?? now
                    <= now.adding(milliseconds: -settings.priorityDelay)
        }
        let risk = risk(ofElectionUnder: leader, membership, at: now)
        let successors = risk == nil ? priorities.best(of: proven) : []

        // This only explains the wait to operators, and decides nothing.
        let voters = membership.verifier.voters
        let preferred = voters.filter { priorities[$0] > priorities[settings.server] }
        obstacle = (preferred.first(where: fit.contains) ?? preferred.first).map { successor in
            let pause = backoff.milliseconds(after: now)
            if pause > 0 { return .paused(milliseconds: pause) }
            return unfitness(successor) ?? risk
                ?? (fit.contains(successor) ? .unproven(successor) : .notElectable(successor))
        }

        // The second review: the followers know the successors, and one of those still qualifies.
        if announced.contains(where: successors.contains) {
            effects.append(.report(.handingOver(to: announced)))
            return true
        }

        // The first review. The attempt is counted before it is announced, so that the next leader
        // inherits the pause. An empty list withdraws an earlier announcement.
        let isAttempt = !successors.isEmpty && backoff.milliseconds(after: now) == 0
        if isAttempt { backoff.noteAttempt(unit: settings.priorityDelay, at: now) }
        announce(isAttempt ? successors : [], by: leader, at: now, into: &effects)
        return false
    }

    /// Tells the followers that the next election is planned. A follower that is stopping too yields by itself.
    mutating func announceStop(
        of leader: Leader, _ membership: Membership, at now: Instant,
        into effects: inout [QuorumPeer.Effect]
    ) {
        let fit = priorities.best(of: electableFollowers(of: leader, membership, at: now))
        let others = membership.verifier.voters.filter { $0 != settings.server }
        announce(fit.isEmpty ? others : fit, by: leader, at: now, into: &effects)
    }

    private mutating func announce(
        _ successors: [ServerID], by leader: Leader, at now: Instant,
        into effects: inout [QuorumPeer.Effect]
    ) {
        announced = successors
        let links = leader.handlers.filter {
            $0.phase == .active && !$0.isObserver && $0.isAviary
        }.map(\.link)
        if links.isEmpty { return }
        effects.append(
            .sendToLearners(.succession(backoff.message(naming: successors, at: now)), links))
    }

    /// The followers that may lead, keep up, and hear from all others.
    private func electableFollowers(of leader: Leader, _ membership: Membership, at now: Instant)
        -> [ServerID]
    {
        let answering = leader.voters(in: membership).filter { candidacy(of: $0, at: now) != nil }
        return answering.filter { handler in
            guard let candidacy = candidacy(of: handler, at: now), !candidacy.isStopping else {
                return false
            }
            let mayLead =
                priorities[handler.server] > 0 && membership.verifier.weight(of: handler.server) > 0
            let keepsUp = handler.mismatchSince == nil && leader.isInSync(handler, at: now)
            let hearsAll = answering.allSatisfy {
                $0.server == handler.server || candidacy.reachable.contains($0.server)
            }
            return mayLead && keepsUp && hearsAll
        }.map(\.server)
    }

    /// Nil if this voter would get through an election promptly.
    private func unfitness(of voter: ServerID, under leader: Leader, at now: Instant)
        -> HandOverObstacle?
    {
        guard settings.applies(.fitness) else { return nil }
        var disks = disks
        if voter != settings.server {
            guard let handler = leader.handlers.first(where: { $0.server == voter }),
                leader.isInSync(handler, at: now), let candidacy = candidacy(of: handler, at: now),
                !candidacy.isStopping
            else { return .notInSync(voter) }
            disks = candidacy.disks
        }
        return switch disks {
        case .fit: nil
        case .slow: .slowDisk(voter)
        case .unwritable: .unwritableDisk(voter)
        }
    }

    /// An optional election needs all voters fit, or the fit ones must be a quorum without any one of them.
    private func risk(ofElectionUnder leader: Leader, _ membership: Membership, at now: Instant)
        -> HandOverObstacle?
    {
        let voters = membership.verifier.voters
        let reasons = voters.map { unfitness(of: $0, under: leader, at: now) }
        let fit = zip(voters, reasons).filter { $1 == nil }.map(\.0)
        let hasSpare = voters.allSatisfy { lost in
            membership.verifier.isQuorum(fit.filter { $0 != lost })
        }
        if !hasSpare, let reason = reasons.compactMap(\.self).first { return reason }
        return isHarmless(leader, membership, at: now) ? nil : .wouldDisconnect
    }

    /// Whether an election would be quick, and disconnect no client. All followers must have the same
    /// priorities, so each handover raises the leader's, and none can be reversed by another.
    private func isHarmless(_ leader: Leader, _ membership: Membership, at now: Instant) -> Bool {
        settings.holdsConnections && membership.proposed == nil && leader.wouldKeepClients(at: now)
            && leader.voters(in: membership).allSatisfy {
                candidacy(of: $0, at: now).map { $0.keepsClients && !$0.isStopping } ?? false
            }
    }

    /// Nil unless the follower has answered recently, and has this server's priorities.
    private func candidacy(of handler: LearnerHandler, at now: Instant) -> Candidacy? {
        guard let follower = followers[handler.server], follower.link == handler.link,
            isRecent(follower.heardAt, at: now),
            follower.candidacy.priorities == priorities.fingerprint
        else { return nil }
        return follower.candidacy
    }
}

extension Leader {
    fileprivate func voters(in membership: Membership) -> [LearnerHandler] {
        handlers.filter { !$0.isObserver && membership.verifier.voters.contains($0.server) }
    }
}

extension LearnerMaster {
    fileprivate func isInSync(_ handler: LearnerHandler, at now: Instant) -> Bool {
        let due = timeline.position(settings.silenceLimit * 2 / 3, before: now)
        return handler.phase == .active && handler.received ?? due >= due
            && handler.owed.map { $0.zxid > due } ?? true
    }

    /// Whether all learners would hold their connections, and rejoin at once.
    fileprivate func wouldKeepClients(at now: Instant) -> Bool {
        handlers.allSatisfy {
            $0.phase == .connected || $0.summary?.logsMoves == true && isInSync($0, at: now)
        }
    }
}
