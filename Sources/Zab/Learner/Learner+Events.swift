import AviaryWire

extension Learner {
    mutating func step(
        _ event: QuorumPeer.Event, at now: Instant, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        switch event {
        case .persisted:
            progressed(at: now, into: &effects)
            logPersisted(at: now, &durable, into: &effects)
        case .installProgressed: progressed(at: now, into: &effects)
        case .digestMismatch: reportMismatch(into: &effects)
        case .epochsSaved: epochsSaved(at: now, &durable, into: &effects)
        case .truncated, .snapshotInstalled: replaced(at: now, &durable, into: &effects)
        case .snapshotReceived(let zxid, let link, let members, let newest):
            guard link == self.link else { return }
            snapshotReceived(zxid, members: members, newest: newest, &durable, into: &effects)
        case .leaderConnected(let link):
            if link == self.link { connected(at: now, durable, into: &effects) }
        case .leaderLost(let link):
            if link == self.link { lost(at: now) }
        case .leaderProgressed(let link):
            if link == self.link { receivedBytes(at: now, durable, into: &effects) }
        case .receivedFromLeader(let messages, let link):
            receive(messages, over: link, at: now, &durable, into: &effects)
        case .forward(let message): if isActive { send(message, into: &effects) }
        case .learnerConnected(let link):
            if observerMaster == nil { effects.append(.disconnectLearner(link)) }
            observerMaster?.connected(link, at: now)
        case .learnerLost(let link): observerMaster?.lost(link)
        case .learnerProgressed(let link): observerMaster?.progressed(link, at: now)
        case .learnerDrained(let link):
            observerMaster?.drained(link, at: now, durable, into: &effects)
        case .receivedFromLearner(let messages, let link):
            observerMaster?.receive(messages, from: link, at: now, durable, into: &effects)
        case .logRead(let log, let link):
            observerMaster?.logRead(
                durable.verified(log, settings), for: link, durable, into: &effects)
        case .answer(let message, let link):
            observerMaster?.answer(message, to: link, into: &effects)
        case .deadlinePassed: deadlinePassed(at: now, &durable, into: &effects)
        case .vote(let vote, let sender): receiveVote(vote, from: sender, at: now, durable)
        case .voterLost(let server):
            if server == leader, !isActive { dial.isLeaderReachable = false }
        case .voterFound(let server):
            if server == leader, !isActive { dial.isLeaderReachable = true }
        case .started, .propose, .succession, .answerSync, .confirmLeadership, .handOverRequested,
            .learnerSending, .resumed, .treeReloaded:
            break
        }
    }
}
