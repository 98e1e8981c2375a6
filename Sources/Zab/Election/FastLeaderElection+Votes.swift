import AviaryWire

/// What becomes of a vote that counts.
extension FastLeaderElection {
    // MARK: Votes of this round

    mutating func count(
        _ cast: CastVote, of sender: ServerID, at now: Instant, into effects: inout [Effect]
    ) {
        let hasNoDatabase = initialVote.zxid == .none || cast.vote.zxid == .none
        guard !hasNoDatabase, cast.electionEpoch >= round else { return }
        if cast.electionEpoch > round {
            round = cast.electionEpoch
            tally.clear()
            finalizeAt = nil
            let isBetter = cast.vote.isBetter(than: initialVote, in: membership.verifier)
            propose(isBetter ? cast.vote : initialVote, into: &effects)
        } else if cast.vote.isBetter(than: vote, in: membership.verifier) {
            finalizeAt = nil
            propose(cast.vote, into: &effects)
        }
        tally.record(cast, of: sender)
        judge(at: now, into: &effects)
    }

    /// A voter has gone over to a candidate that this server does not back, so its earlier vote no longer counts.
    mutating func withdrawVote(of sender: ServerID, for cast: CastVote) {
        guard cast.electionEpoch >= round else { return }
        tally.record(cast, of: sender)
        if !membership.verifier.isQuorum(tally.servers(agreeingWith: ownCast)) { finalizeAt = nil }
    }

    mutating func propose(_ vote: Vote, into effects: inout [Effect]) {
        self.vote = vote
        if membership.isVoter { tally.record(ownCast, of: settings.server) }
        broadcast(into: &effects)
    }

    mutating func judge(at now: Instant, into effects: inout [Effect]) {
        // With votes of different weights this server may be a quorum alone.
        if patience != nil { return }
        // Those that are to vote soon, and do not know it, agree on nobody.
        if vote.leader == Vote.nobody.leader { return }
        let agreeing = tally.servers(agreeingWith: ownCast)
        guard membership.verifier.isQuorum(agreeing) else { return }
        let isUnanimous = membership.verifier.voters.allSatisfy {
            agreeing.contains($0) || unreachable.contains($0) || acquaintances.areStrangers($0)
                || passesOver($0, at: now)
        }
        if isUnanimous {
            decide(vote, into: &effects)
        } else if finalizeAt == nil {
            finalizeAt = now.adding(milliseconds: settings.finalizeWait)
        }
    }

    // MARK: Votes of those that have a leader

    /// Source: FastLeaderElection.receivedFollowingNotification, ZooKeeper 3.9.5.
    mutating func join(
        _ cast: CastVote, of sender: ServerID, at now: Instant, into effects: inout [Effect]
    ) {
        if acquaintances.hasRefused(cast.vote) { return }
        if cast.electionEpoch == round {
            var unversioned = cast
            unversioned.version = 0
            tally.record(unversioned, of: sender)
            if isSettled(cast, by: tally) {
                decide(cast.vote, into: &effects)
                return
            }
        }
        established.record(cast, of: sender)
        if isSettled(cast, by: established) || takesLeadersWord(cast, of: sender, at: now) {
            round = cast.electionEpoch
            decide(cast.vote, into: &effects)
        }
    }

    /// A quorum names the leader, and the leader itself says that it leads: else a dead one could
    /// be elected over and over by those who have not yet noticed.
    ///
    /// Source: FastLeaderElection.checkLeader, ZooKeeper 3.9.5.
    private func isSettled(_ cast: CastVote, by tally: VoteTally) -> Bool {
        // Those that are only proposed may need this server to decide, which has no leader yet.
        let verifier = membership.verifier.current
        guard verifier.isQuorum(tally.servers(agreeingWith: cast)) else { return false }
        if cast.vote.leader == settings.server { return cast.electionEpoch == round }
        return tally[cast.vote.leader]?.state == .leading
    }

    /// A voter that cannot hear a leader's quorum joins it anyway after a while: that quorum may depend on a
    /// member that is slow to catch up. Discovery keeps this safe, and a leader without a quorum steps down.
    /// It does not wait if it has just spent that time on a rival that never answered.
    private func takesLeadersWord(_ cast: CastVote, of sender: ServerID, at now: Instant) -> Bool {
        cast.state == .leading && cast.vote.leader == sender && membership.isVoter
            && candidacy.stands && candidacy.own.peerEpoch > 0
            && !acquaintances.legacy.contains(sender) && !passesOver(sender, at: now)
            && (startedAt.adding(milliseconds: settings.silenceLimit) <= now
                || hasFailedToFollow && failed.passedOverUntil > now
                    && !failed.servers.contains(sender))
    }

    mutating func decide(_ vote: Vote, into effects: inout [Effect]) {
        self.vote = vote
        if vote.leader == settings.server {
            state = .leading
        } else {
            state = membership.isObserver ? .observing : .following
        }
        finalizeAt = nil
        resendAt = nil
        effects.append(.decided(vote))
    }
}
