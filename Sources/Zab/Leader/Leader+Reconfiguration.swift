import AviaryWire

/// Reconfiguration, including the handover to a new leader.
///
/// Source: Leader.tryToCommit, getDesignatedLeader and startZkServer, ZooKeeper 3.9.5.
extension Leader {
    struct Successor: Sendable {
        let id: ServerID
        /// Whether the followers have had time to learn of the successor.
        var isKnown = false
    }

    /// Gives a static configuration its first version, so that it takes precedence over any
    /// configuration that an operator has merely written to a file.
    mutating func chooseConfiguration(
        _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        let membership = durable.membership
        guard membership.mayChange, membership.latest.version == .zero else { return }
        durable.propose(membership.committed.versioned(epochZxid), into: &effects)
    }

    /// Commits a reconfiguration, which must be the next proposal, and sends the learners its
    /// designated leader.
    mutating func commit(
        _ next: EnsembleConfiguration, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        let zxid = next.version
        activate(next, at: zxid, &durable, into: &effects)
        let leader = successor?.id ?? settings.server

        if !servingFollowers.isEmpty {
            let message = LeaderMessage.commitAndActivate(zxid, leader: leader)
            effects.append(.sendToLearners(message, servingFollowers))
        }
        if !observers.isEmpty {
            for proposal in durable.history.proposals(after: Zxid(zxid.rawValue - 1), upTo: zxid) {
                let message = LeaderMessage.informAndActivate(zxid, leader: leader, proposal.bytes)
                effects.append(.sendToLearners(message, observers))
            }
        }

        lastCommitted = zxid
        durable.commit(upTo: zxid, into: &effects)
        answerSyncs(upTo: zxid, into: &effects)
    }

    /// Makes `next` the committed configuration, which quorums are counted against from now on.
    mutating func activate(
        _ next: EnsembleConfiguration, at zxid: Zxid, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        let leader = leader(in: next, durable)
        durable.activate(next, into: &effects)
        changes.append((zxid, leader))
        isSettling = true
        if leader != settings.server { successor = Successor(id: leader) }
    }

    /// The designated leader: this server, if it is still a voter with the same quorum address;
    /// otherwise the voter with the highest ACK, so that the fewest proposals are lost.
    private func leader(
        in next: EnsembleConfiguration, _ durable: borrowing DurableState
    ) -> ServerID {
        let own = durable.membership.committed.member(settings.server)
        let voters = next.voters
        if voters.contains(settings.server),
            next.member(settings.server)?.quorumEndpoints == own?.quorumEndpoints
        {
            return settings.server
        }
        let candidates = handlers.filter {
            $0.phase >= .synchronized && !$0.isObserver && $0.server != settings.server
                && voters.contains($0.server) && next.verifier.weight(of: $0.server) > 0
        }
        let best = candidates.max { ($0.acknowledged, $0.server) < ($1.acknowledged, $1.server) }
        return best?.server ?? settings.server
    }

    /// Whether proposals are being forwarded to a quorum of voters.
    ///
    /// After a reconfiguration there is a grace period: a new voter may be connected as an
    /// observer, and must reconnect as a follower. New voters that remain connected as observers do
    /// not know of the change yet, and learn of it in an election.
    mutating func hasQuorum(_ durable: borrowing DurableState, at now: Instant) -> Bool {
        let verifier = durable.membership.verifier
        if verifier.isQuorum(servers { $0.isForwarded && !$0.isObserver }) {
            isSettling = false
            awaitsSince = nil
            return true
        }
        guard isSettling || durable.membership.proposed != nil else { return false }
        let since = awaitsSince ?? now
        awaitsSince = since
        return since.adding(milliseconds: settings.syncTime) > now
    }

    /// Whether a quorum of a configuration's voters is already connected and in sync.
    func canDecide(in next: EnsembleConfiguration) -> Bool {
        let alive = servers {
            $0.phase == .active && !$0.isObserver && $0.aliveUntil >= nextPing ?? $0.aliveUntil
        }
        return isBroadcasting && next.verifier.isQuorum(alive)
    }

    /// Whether a handover is under way. Followers disconnect when they learn of the new leader, and
    /// this server steps down once the last follower has left. If a follower stays connected, this
    /// server steps down anyway after one heartbeat, which gives its last packets time to arrive.
    mutating func isHandedOver() -> Bool {
        guard let successor else { return false }
        if successor.isKnown { stepDown(.replaced(by: successor.id)) }
        self.successor?.isKnown = true
        return true
    }
}

extension EnsembleConfiguration.Member {
    fileprivate var quorumEndpoints: [String] {
        addresses.map { HostText.text($0.host, ports: $0.quorumPort) }
    }
}
