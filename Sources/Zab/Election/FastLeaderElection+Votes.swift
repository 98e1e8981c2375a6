import AviaryWire

/// How the votes of other voters are answered and counted.
extension FastLeaderElection {
    mutating func receive(
        _ incoming: Notification, from sender: ServerID, at now: Instant,
        into effects: inout [Effect]
    ) {
        if incoming.state == .looking, state != .looking || incoming.electionEpoch < round {
            effects.append(.send(notification, to: sender))
        }
        guard state == .looking else { return }
        let cast = CastVote(
            vote: Vote(incoming), electionEpoch: incoming.electionEpoch, state: incoming.state,
            version: incoming.version)
        if incoming.state == .looking { established.removeVote(of: sender) }
        switch verdict(on: incoming, from: sender, at: now) {
        case .counts: break
        case .conflict, .obsolete: return
        case .notAVoter, .passedOver, .behind: return withdrawVote(of: sender, for: cast)
        }
        if membership.isVoter, incoming.state == .looking, incoming.electionEpoch == round,
            vote.isBetter(than: cast.vote, in: membership.verifier)
        {
            // The sender entered LOOKING after this server's vote was sent, and missed it.
            effects.append(.send(notification, to: sender))
        }
        if finalizeAt != nil {
            // Apache servers restart the finalize wait at each vote, so this server does too.
            if incoming.summary == nil {
                finalizeAt = now.adding(milliseconds: settings.finalizeWait)
            }
            // Once a quorum agrees, only a better vote delays the decision.
            guard
                cast.vote.isBetter(than: vote, in: membership.verifier)
                    || cast.agrees(with: ownCast)
            else { return }
        }
        switch incoming.state {
        case .looking: count(cast, of: sender, at: now, into: &effects)
        case .observing: break
        case .following, .leading: join(cast, of: sender, at: now, into: &effects)
        }
    }

    // MARK: Votes of this round

    private var ownCast: CastVote {
        CastVote(
            vote: vote, electionEpoch: round, state: .looking, version: Notification.currentVersion)
    }

    private mutating func count(
        _ cast: CastVote, of sender: ServerID, at now: Instant, into effects: inout [Effect]
    ) {
        guard !isAbstaining, initialVote.zxid != .none, cast.electionEpoch >= round else { return }
        if cast.vote.zxid == .none { return withdrawVote(of: sender, for: cast) }
        if cast.electionEpoch > round {
            (round, tally, finalizeAt) = (cast.electionEpoch, VoteTally(), nil)
            let isBetter = cast.vote.isBetter(than: initialVote, in: membership.verifier)
            propose(isBetter ? cast.vote : initialVote, into: &effects)
        } else if cast.vote.isBetter(than: vote, in: membership.verifier) {
            finalizeAt = nil
            propose(cast.vote, into: &effects)
        }
        tally.record(cast, of: sender)
        judge(at: now, into: &effects)
    }

    /// A voter abstains, or has switched to a candidate that this server does not support, so its
    /// earlier vote no longer counts.
    private mutating func withdrawVote(of sender: ServerID, for cast: CastVote) {
        guard cast.electionEpoch >= round else { return }
        tally.record(cast, of: sender)
        if !membership.verifier.isQuorum(tally.servers(agreeingWith: ownCast)) { finalizeAt = nil }
    }

    mutating func propose(_ vote: Vote, into effects: inout [Effect]) {
        self.vote = vote
        if membership.isVoter { tally.record(ownCast, of: settings.server) }
        broadcast(into: &effects)
    }

    /// Only voters decide on LOOKING votes. Others are not told when a vote changes, so they wait for
    /// a leader that reports LEADING.
    mutating func judge(at now: Instant, into effects: inout [Effect]) {
        let agreeing = tally.servers(agreeingWith: ownCast)
        guard membership.isVoter, !isAbstaining, vote.leader != Vote.nobody.leader,
            membership.verifier.isQuorum(agreeing), longerLogs(than: vote).isEmpty
        else { return }
        let isUnanimous = membership.verifier.voters.allSatisfy {
            agreeing.contains($0) || peers.unreachable.contains($0) || conflicts(with: $0)
                || passesOver($0, at: now)
        }
        if isUnanimous {
            decide(vote, into: &effects)
        } else if finalizeAt == nil {
            finalizeAt = now.adding(milliseconds: settings.finalizeWait)
        }
    }

    // MARK: Votes from FOLLOWING and LEADING servers

    /// Source: FastLeaderElection.receivedFollowingNotification, ZooKeeper 3.9.5.
    private mutating func join(
        _ cast: CastVote, of sender: ServerID, at now: Instant, into effects: inout [Effect]
    ) {
        if refused[cast.vote.leader] == cast.vote.peerEpoch { return }
        if cast.electionEpoch == round {
            var unversioned = cast
            unversioned.version = 0
            tally.record(unversioned, of: sender)
            if isSettled(cast, by: tally), longerLogs(than: cast.vote).isEmpty {
                return decide(cast.vote, into: &effects)
            }
        }
        established.record(cast, of: sender)
        if isSettled(cast, by: established) || takesLeadersWord(cast, of: sender, at: now) {
            round = cast.electionEpoch
            decide(cast.vote, into: &effects)
        }
    }

    /// Whether a quorum names the leader and the leader itself reports LEADING. Without the second
    /// check, servers that have not noticed a leader's death could keep reelecting it.
    ///
    /// Source: FastLeaderElection.checkLeader, ZooKeeper 3.9.5.
    private func isSettled(_ cast: CastVote, by tally: VoteTally) -> Bool {
        // Only current voters count: the proposed configuration may be unable to reach a quorum
        // without this server, which has no leader yet.
        guard membership.verifier.current.isQuorum(tally.servers(agreeingWith: cast))
        else { return false }
        if cast.vote.leader == settings.server { return cast.electionEpoch == round }
        return tally[cast.vote.leader]?.state == .leading
    }

    /// Whether to follow a server that reports LEADING, although this voter has not seen a quorum
    /// of votes for that server. The voter does so after a timeout, since the leader's quorum may
    /// depend on a member that is slow to catch up. The discovery phase keeps this safe, and a
    /// leader without a quorum steps down. The voter skips the wait if it has just timed out on
    /// another leader.
    private func takesLeadersWord(_ cast: CastVote, of sender: ServerID, at now: Instant) -> Bool {
        cast.state == .leading && cast.vote.leader == sender && membership.isVoter
            && (own.standing == .complete ? position.peerEpoch > 0 : mayCopyData(from: cast))
            && !isTorn && yieldsUntil == nil && !peers.isLegacy(sender)
            && !passesOver(sender, at: now)
            && (startedAt.adding(milliseconds: settings.silenceLimit) <= now
                || hasFailedToFollow && failed.passedOverUntil > now
                    && !failed.servers.contains(sender))
    }

    /// Whether a recovering voter may take a leader's word, as a newcomer must whose `zoo.cfg` lists
    /// more voters than the leader's. Rule 3 keeps that safe. The leader needs a follower, since a
    /// server that leads alone may have split off from the ensemble.
    private func mayCopyData(from cast: CastVote) -> Bool {
        let backers = established.servers(agreeingWith: cast)
        return peers.summaries[cast.vote.leader]?.hasData == true && !hasConflict
            && backers.count > 1 && membership.verifier.isQuorum(backers + [settings.server])
    }

    mutating func decide(_ vote: Vote, into effects: inout [Effect]) {
        precondition(state == .looking || isAppointment, "an election is decided once")
        (self.vote, finalizeAt, resendAt) = (vote, nil, nil)
        let learning: Notification.State = membership.isObserver ? .observing : .following
        state = vote.leader == settings.server ? .leading : learning
        effects.append(.decided(vote))
    }
}
