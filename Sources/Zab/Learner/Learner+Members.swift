import AviaryWire

/// The member lists that a learner gets with its leader's history.
extension Learner {
    /// Takes the lists of a snapshot, before it is installed. NEWLEADER may never come, and a member
    /// that led with this history and its own older list would count the wrong voters.
    ///
    /// - Parameter text: the snapshot's `/zookeeper/config`. An Aviary leader keeps its committed list
    ///   there, and announces a proposed one in LEADERINFO.
    func takeMembers(
        _ text: ByteString?, ofSnapshotAt zxid: Zxid, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        let summary = synchronization.leaderSummary
        let announced = reconfiguration(in: summary?.proposedConfiguration, durable)

        if let list = reconfiguration(in: text, durable), settings.applies(.snapshotList) {
            // An established leader's tree has only committed transactions, and a leader proposes a list
            // only after the one before is committed.
            let isCommitted =
                max(zxid, list.version) >= Zxid(epoch: epoch)
                || list.version <= summary?.committed ?? .zero
                || list.version < announced?.version ?? .zero
            if isCommitted {
                durable.activate(list, into: &effects)
            } else if followsAviary || list.sharesAddress(with: durable.membership.committed) {
                // Until it serves, an Apache leader keeps the list of the ensemble that it was restored from.
                durable.agree(on: list, into: &effects)
            }
        }

        guard let announced, announced.version <= zxid, settings.applies(.announcedList),
            announced.version > durable.membership.committed.version
        else { return }
        durable.agree(on: announced, into: &effects)
    }

    /// The list in a text, if a reconfiguration has made it after this member's committed list.
    private func reconfiguration(in text: ByteString?, _ durable: borrowing DurableState)
        -> EnsembleConfiguration?
    {
        guard let text, let list = try? EnsembleConfiguration(received: text),
            list.version.counter > 0, list.version > durable.membership.committed.version
        else { return nil }
        return list
    }

    /// Handles the configuration in NEWLEADER, which may be a proposal that is committed together
    /// with the history.
    mutating func see(
        _ text: ByteString?, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        guard let text else { return }
        if text != durable.membership.committed.text {
            synchronization.configuration = try? EnsembleConfiguration(received: text)
        }
        durable.agree(on: synchronization.configuration, into: &effects)
    }

    /// Commits the configuration from NEWLEADER, now that a quorum has the history. If it is still
    /// only proposed, it is committed later with its transaction.
    mutating func joinMembers(
        _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        if let next = synchronization.configuration,
            next.version <= max(durable.committed, committed)
        {
            durable.activate(next, into: &effects)
        }

        let membership = durable.membership
        guard membership.mayChange else { return }
        let isElsewhere =
            membership.isObserver != isObserver || !membership.committed.voters.contains(leader)
        if isElsewhere { stepDown(.leaderLost) }
    }
}
