import AviaryWire

/// How a received vote is treated. Ignoring a vote is always safe, since the network could have
/// dropped it.
enum VoteVerdict: Hashable, Sendable {
    case counts
    /// The sender or the candidate is not a voter.
    case notAVoter
    /// The sender's or the candidate's history has diverged from this server's.
    case conflict
    /// The vote is for this server, but with a zxid beyond the end of its current log.
    case obsolete
    /// This server has just failed to follow the vote's candidate.
    case passedOver
    /// This server is yielding to other candidates, but the candidate's log is behind its own.
    case behind
}

/// Leaders that this voter has consecutively failed to follow. Their logs would get them reelected,
/// even though their disk or quorum port may be faulty.
struct FailedLeaders: Hashable, Sendable {
    /// Oldest first.
    var servers: [ServerID] = []
    var passedOverUntil = Instant(milliseconds: .min)
}

/// The rules for which votes count, and for this server's initial vote; see "Elections" in
/// Sources/Zab/protocol.md.
extension FastLeaderElection {
    func verdict(on incoming: Notification, from sender: ServerID, at now: Instant) -> VoteVerdict {
        let (vote, verifier) = (Vote(incoming), membership.verifier)
        // A newly added voter that does not know of its promotion votes for nobody, but its round
        // still counts.
        let isForNobody = vote.leader == Vote.nobody.leader
        guard verifier.voters.contains(sender), isForNobody || verifier.voters.contains(vote.leader)
        else { return .notAVoter }
        if conflicts(with: sender) || conflicts(with: vote.leader) { return .conflict }
        if vote.leader == settings.server {
            return vote.zxid > initialVote.zxid ? .obsolete : .counts
        }
        // A vote that is worse than this server's own is never adopted, so it is answered and
        // counted as usual.
        guard incoming.state == .looking, !isForNobody,
            vote.isBetter(than: initialVote, in: verifier)
        else { return .counts }
        if passesOver(vote.leader, at: now) { return .passedOver }
        return yieldsUntil != nil && vote.isBehind(position) ? .behind : .counts
    }

    var ownVote: Vote {
        guard membership.isVoter, membership.mayLead(settings.server) || mustLeadAsProposedVoter
        else { return .nobody }
        if isAbstaining { return Vote(leader: settings.server, zxid: .none, peerEpoch: 0) }
        let hasWeight = membership.verifier.weight(of: settings.server) > 0
        return hasWeight && own.standing != .damaged && yieldsUntil == nil && !isUnlisted
            ? position : .nobody
    }

    func mustAbstain(at now: Instant) -> Bool {
        guard membership.isVoter else { return false }
        if lacksEnsembleToJoin || !foreignLists.isEmpty { return true }
        let attendance = attendance
        if isTorn, !attendance.absent.isEmpty, now < startupWaitEnd { return true }
        if attendance.voters(.complete).contains(settings.server) { return false }
        let basis = attendance.basis(mayFound: peers.mayFound(at: now))
        // Even if the complete voters look like a quorum, stop abstaining once all voters are
        // LOOKING: they may have seen a proposed configuration under which they are not a quorum.
        // The vote then stands, because a candidate may have won with it.
        let areAllLooking =
            attendance.absent.isEmpty && peers.votes.values.allSatisfy { $0.state == .looking }
        return basis == nil || isAbstaining && !attendance.needsRecoveringVoters && !areAllLooking
            || hasConflict
    }

    /// This server, and the reachable voters that have voted in this election.
    var attendance: Attendance {
        let responders = membership.verifier.voters.filter {
            $0 == settings.server || peers.votes[$0] != nil && !peers.unreachable.contains($0)
        }
        return peers.attendance(
            of: responders, with: own, of: settings.server, in: membership)
    }

    /// The member list in a voter's latest vote; nil if its text is that of this server's list.
    private func differingList(of voter: ServerID) -> EnsembleConfiguration? {
        guard let text = peers.votes[voter]?.configuration, text != membership.committed.text
        else { return nil }
        return try? EnsembleConfiguration(received: text)
    }

    /// Whether this server needs the vote of a server whose `zoo.cfg` does not list it as a voter.
    /// It then cannot win, and would only draw votes from a candidate that can.
    var isUnlisted: Bool {
        guard !membership.mayChange else { return false }
        let present = attendance.present.map(\.id)
        let listing = present.filter {
            differingList(of: $0)?.voters.contains(settings.server) ?? true
        }
        return membership.verifier.isQuorum(present) && !membership.verifier.isQuorum(listing)
    }

    /// The voters that use the member list of another history, if this server has no transactions
    /// by which a conflict would show. Neither side adopts the other's list (rule 8).
    var foreignLists: [ServerID] {
        guard own.last <= .zero, membership.mayChange, own.history != nil else { return [] }
        let attendance = attendance
        let differing = attendance.present.filter {
            differingList(of: $0.id)?.hasSameVotes(as: membership.committed) == false
        }
        let withData = differing.compactMap(\.summary).filter { $0.last > .zero }
        return !withData.isEmpty && withData.allSatisfy(own.hasOtherID) ? differing.map(\.id) : []
    }

    /// The voters without data that have adopted a list which this server's does not supersede, while
    /// all voters are present. They have it from a disk that is gone, and neither side gives way (rule 8).
    var adoptedLists: [ServerID] {
        let attendance = attendance
        guard own.hasData, membership.mayChange, attendance.absent.isEmpty else { return [] }
        let committed = membership.committed
        return attendance.present.filter { voter in
            guard voter.summary?.hasData == false, let list = differingList(of: voter.id) else {
                return false
            }
            return list.version >= committed.version && !list.hasSameVotes(as: committed)
        }.map(\.id)
    }

    /// The reachable voters that may have this server's torn batch, which `vote`'s candidate lacks.
    /// While there are any, this server does not help that candidate to a quorum (rule 9).
    func longerLogs(than vote: Vote) -> [ServerID] {
        guard isTorn else { return [] }
        return attendance.present.filter { voter in
            guard let summary = voter.summary else { return false }
            return summary.last > max(vote.zxid, own.last) && summary.epoch >= vote.peerEpoch
                && membership.mayLead(voter.id) && membership.verifier.weight(of: voter.id) > 0
                && !conflicts(with: voter.id)
        }.map(\.id)
    }

    var lacksEnsembleToJoin: Bool {
        settings.bootstrap.partners == .nobody
            && !attendance.present.contains { $0.summary?.hasData ?? true }
    }

    /// Whether any two of the voters in this election conflict.
    var hasConflict: Bool {
        let summaries = attendance.present.compactMap(\.summary)
        return summaries.contains { one in
            summaries.contains { one != $0 && one.conflicts(with: $0) }
        }
    }

    func conflicts(with server: ServerID) -> Bool {
        peers.summaries[server]?.conflicts(with: own) == true && settings.applies(.candidateCheck)
    }

    /// Whether to skip a candidate that this server recently failed to follow. The candidate is
    /// skipped only if the other voters form a quorum without it.
    func passesOver(_ server: ServerID, at now: Instant) -> Bool {
        guard let index = failed.servers.lastIndex(of: server), failed.passedOverUntil > now
        else { return false }
        let others = membership.verifier.voters.filter {
            !peers.unreachable.contains($0) && !failed.servers[index...].contains($0)
        }
        return !peers.attendance(
            of: others, with: own, of: settings.server, in: membership
        )
        .needsRecoveringVoters
    }

    /// Whether this voter must run for leader although it is only in the proposed configuration.
    /// Its log may be ahead of those of all current voters, so that it cannot follow any of them.
    /// It runs if a quorum of both configurations may have logged the proposal, because rule 6 then
    /// forbids other candidates to ignore its log.
    private var mustLeadAsProposedVoter: Bool {
        guard let version = membership.proposed?.version, hasFailedToFollow else { return false }
        let verifier = membership.verifier
        let informed = verifier.voters.filter {
            !peers.unreachable.contains($0) && peers.summaries[$0]?.mayHaveLogged(version) == true
        }
        return verifier.isQuorum(informed + [settings.server])
            && informed.allSatisfy {
                !membership.mayLead($0) || peers.summaries[$0].map(own.isAhead) == true
            }
    }

    /// Whether the preferred candidate can no longer lead: it abstains, has restarted with
    /// different data, or in this round has decided to follow another leader or has withdrawn.
    func hasLostCandidate(_ incoming: Notification, from sender: ServerID) -> Bool {
        guard sender == vote.leader, sender != settings.server else { return false }
        if incoming.state == .following { return incoming.electionEpoch == round }
        let last = LogSummary(of: sender, in: incoming)?.last ?? vote.zxid
        // A candidate that stands never votes for a worse one.
        let hasWithdrawn =
            incoming.electionEpoch == round
            && vote.isBetter(than: Vote(incoming), in: membership.verifier)
        return incoming.state == .looking
            && (conflicts(with: sender) || last < vote.zxid || incoming.zxid == .none
                || hasWithdrawn)
    }
}
