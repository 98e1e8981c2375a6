import AviaryWire

/// Whether a voter stands for election, and which other candidates it may back. Ignoring a vote is always
/// safe, since the network may lose any.
struct Candidacy: Hashable, Sendable {
    /// This server's epoch and log, as its vote for itself would have them.
    var own = Vote.nobody
    /// What a leader must have, if this server lost its data or may only join.
    var required: LogSummary?
    /// Until when this server lets others go first, because its tree is suspect, its disk has stalled, or an
    /// operator has asked for another leader.
    var yieldsUntil: Instant?
    /// The best candidate that this server heard of while it had no data. That one may be the only copy of
    /// what was committed, so no shorter log is backed before `floorUntil`, even if it crashes. Until then
    /// this server also goes by what the others know to be committed, since it knows nothing itself.
    var floor = Vote.nobody
    var floorUntil = Instant(milliseconds: .min)

    var stands: Bool { required == nil && yieldsUntil == nil }

    /// - Parameter summary: the candidate's, if it is known.
    func mayBack(_ vote: Vote, with summary: LogSummary?, at now: Instant) -> Bool {
        if now < floorUntil, vote.isBehind(floor) { return false }
        if stands { return true }
        if vote.isBehind(own) { return false }
        guard let required else { return true }
        return summary.map { !$0.isBlank && $0.covers(required) } ?? false
    }
}

/// Leaders that have failed this voter one after the other. Each would win again with the same log, although
/// its disk or its quorum port may be the cause.
struct FailedLeaders: Hashable, Sendable {
    /// The latest last.
    var servers: [ServerID] = []
    var passedOverUntil = Instant(milliseconds: .min)
}

extension FastLeaderElection {
    /// A vote that is worse than this server's own is never adopted, so it is answered and counted as usual.
    func ignores(_ vote: Vote, at now: Instant) -> Bool {
        vote.isBetter(than: initialVote, in: membership.verifier) && !mayBack(vote, at: now)
    }

    private func mayBack(_ vote: Vote, at now: Instant) -> Bool {
        if vote.leader == settings.server || vote.leader == Vote.nobody.leader { return true }
        let lacksCommitted =
            acquaintances.lacksCommitted(vote)
            || now < candidacy.floorUntil
                && acquaintances.lacksCommittedOfOthers(vote, in: membership.verifier)
        if lacksCommitted, !settings.disabled.contains(.candidateCheck) { return false }
        return !passesOver(vote.leader, at: now)
            && candidacy.mayBack(vote, with: acquaintances.summary(of: vote.leader), at: now)
    }

    /// A failed leader is passed over only if the others can do without it, and only by a voter whose own log
    /// vouches for what was committed.
    func passesOver(_ server: ServerID, at now: Instant) -> Bool {
        guard let index = failed.servers.lastIndex(of: server), failed.passedOverUntil > now,
            candidacy.own.peerEpoch > 0
        else { return false }
        let absent = unreachable + failed.servers[index...]
        return membership.verifier.isQuorum(
            membership.verifier.voters.filter { !absent.contains($0) })
    }

    /// A voter that is only proposed may be ahead of all current voters, so that it can follow none of
    /// them. It stands if a quorum of both configurations has the proposal, and so can elect it.
    var mustLeadAsProposedVoter: Bool {
        guard let version = membership.proposed?.version else { return false }
        let verifier = membership.verifier
        let informed = verifier.voters.filter {
            $0 != settings.server && !unreachable.contains($0)
                && acquaintances.summary(of: $0)?.last ?? .zero >= version
        }
        return hasFailedToFollow && verifier.isQuorum(informed + [settings.server])
            && informed.allSatisfy {
                !verifier.current.voters.contains($0) || acquaintances.isAhead(of: $0)
            }
    }

    var hasLegacyVoters: Bool {
        membership.verifier.voters.contains(where: acquaintances.legacy.contains)
    }
}

extension Vote {
    init(_ heard: Notification) {
        self.init(leader: heard.leader, zxid: heard.zxid, peerEpoch: heard.peerEpoch)
    }

    func isBehind(_ other: Vote) -> Bool { (peerEpoch, zxid) < (other.peerEpoch, other.zxid) }
}
