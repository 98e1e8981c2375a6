import AviaryWire

/// Other members, and maybe another leader.
///
/// Source: Leader.tryToCommit, getDesignatedLeader and startZkServer, ZooKeeper 3.9.5.
extension Leader {
    struct Successor: Sendable {
        let id: ServerID
        /// Whether those that follow have had time to hear of it.
        var isKnown = false
    }

    /// A configuration that was never decided by an ensemble gets its first version, so that it goes
    /// before any that an operator has only written.
    mutating func chooseConfiguration(
        _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        let membership = durable.membership
        guard membership.mayChange, membership.latest.version == .zero else { return }
        durable.propose(membership.committed.versioned(epochZxid), into: &effects)
    }

    /// Commits a reconfiguration, which is next, and tells all that hear of it who leads from here on.
    mutating func commit(
        _ next: EnsembleConfiguration, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        let zxid = next.version
        activate(next, at: zxid, &durable, into: &effects)
        let leader = successor?.id ?? settings.server
        servingFollowers.update(from: handlers)
        if !servingFollowers.links.isEmpty {
            let message = LeaderMessage.commitAndActivate(zxid, leader: leader)
            effects.append(.sendToLearners(message, servingFollowers.links))
        }
        observers.update(from: handlers)
        if !observers.links.isEmpty {
            durable.history.forEach(after: Zxid(zxid.rawValue - 1), upTo: zxid) { proposal in
                let message = LeaderMessage.informAndActivate(zxid, leader: leader, proposal.bytes)
                effects.append(.sendToLearners(message, observers.links))
            }
        }
        lastCommitted = zxid
        durable.commit(upTo: zxid, into: &effects)
        answerSyncs(upTo: zxid, into: &effects)
    }

    /// From here on the members of a configuration decide.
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

    /// This server, if it is a voter still and can be reached where it was; else the one that has
    /// acknowledged most, so that least is lost.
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

    /// Whether voters who could decide hear each proposal.
    ///
    /// Who is to vote from here on may have come as an observer, and comes again as what it is. Those that
    /// stay observers do not know it yet, and learn it by an election.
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

    /// Whether voters of a configuration that could decide in it hear each proposal already.
    func canDecide(in next: EnsembleConfiguration) -> Bool {
        let alive = servers {
            $0.phase == .active && !$0.isObserver && $0.aliveUntil >= nextPing ?? $0.aliveUntil
        }
        return isBroadcasting && next.verifier.isQuorum(alive)
    }

    /// Whoever follows hears of the new leader, and leaves. The last to leave ends this server's time;
    /// one that stays is not waited for longer than the packets take.
    mutating func isHandedOver() -> Bool {
        guard let successor else { return false }
        if successor.isKnown { resign(.replaced(by: successor.id)) }
        self.successor?.isKnown = true
        return true
    }
}

extension EnsembleConfiguration.Member {
    fileprivate var quorumEndpoints: [String] {
        addresses.map { HostText.text($0.host, ports: $0.quorumPort) }
    }
}
