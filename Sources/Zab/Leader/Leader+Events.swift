import AviaryWire

extension Leader {
    mutating func step(
        _ event: QuorumPeer.Event, at now: Instant, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        switch event {
        case .persisted: if isBroadcasting { commit(&durable, into: &effects) }
        case .epochsSaved: advance(&durable, at: now, into: &effects)
        case .learnerConnected(let link): connected(link, at: now)
        case .learnerLost(let link): lost(link)
        case .learnerProgressed(let link):
            if progressed(link, at: now) { prolongSynchronization(at: now) }
        case .learnerDrained(let link): drained(link, at: now, durable, into: &effects)
        case .learnerSending(let link): receivedBytes(from: link, at: now)
        case .receivedFromLearner(let messages, let link):
            receive(messages, from: link, at: now, &durable, into: &effects)
        case .logRead(let log, let link):
            logRead(durable.verified(log, settings), for: link, durable, into: &effects)
        case .answerSync(let link): sync(for: link, durable, into: &effects)
        case .confirmLeadership: requestConfirmation(into: &effects)
        case .resumed: if isBroadcasting { ping(lastProposed, into: &effects) }
        case .handOverRequested(let epoch, _): handOver(requestedIn: epoch, durable)
        case .digestMismatch: if lastCommitted > epochZxid { hasMismatch = true }
        case .answer(let message, let link): answer(message, to: link, into: &effects)
        case .deadlinePassed: deadlinePassed(at: now, &durable, into: &effects)
        case .vote(let vote, let sender): receiveVote(vote, from: sender, at: now, durable)
        case .voterLost(let server): voterLost(server, at: now, durable)
        case .voterFound(let server): voterFound(server)
        case .started, .propose, .succession, .truncated, .snapshotReceived,
            .snapshotInstalled, .installProgressed, .treeReloaded,
            .leaderConnected, .leaderLost, .leaderProgressed, .receivedFromLeader, .forward:
            break
        }
    }
}
