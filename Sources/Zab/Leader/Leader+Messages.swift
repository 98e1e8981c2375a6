import AviaryWire

/// Dispatches each learner message by the learner's phase.
extension Leader {
    /// Handles the messages of one socket read. If a message closes the link, the remaining
    /// messages are ignored.
    mutating func receive(
        _ messages: [LearnerMessage], from link: LinkID, at now: Instant,
        _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        // Accessed in place: an iterator would copy each message.
        let messages = messages.span
        for index in messages.indices where stepDownReason == nil {
            precondition(
                index == 0 || messages[index - 1].isAcknowledgement
                    || !messages[index].isAcknowledgement,
                "acknowledgements come first in a batch")
            receive(messages[index], from: link, at: now, &durable, into: &effects)
        }
        if let index = index(of: link) { noteAlive(index, at: now) }
        // This learner may have been the one that was silent.
        if stage == .synchronizing, stepDownReason == nil {
            advance(&durable, at: now, into: &effects)
        }
    }

    private mutating func receive(
        _ message: LearnerMessage, from link: LinkID, at now: Instant,
        _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        guard let index = index(of: link) else { return }
        if case .catchingUp(let progress) = message, handlers[index].isAviary {
            if note(progress: progress, of: index, at: now, into: &effects) {
                prolongSynchronization(at: now)
            }
            return
        }
        noteReceived(index, at: now)
        if handlers[index].phase == .active {
            receiveBroadcast(message, from: index, at: now, &durable, into: &effects)
        } else {
            receive(message, fromJoining: index, at: now, &durable, into: &effects)
        }
    }

    private mutating func receive(
        _ message: LearnerMessage, fromJoining index: Int, at now: Instant,
        _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        switch (handlers[index].phase, message) {
        case (.connected, .followerInfo(let info, let accepted)),
            (.connected, .observerInfo(let info, let accepted)):
            guard let info, (info.protocolVersion ?? 1) >= LearnerInfo.currentProtocol else {
                let reason = "a handshake in ZooKeeper 3.3's format"
                return disconnect(index, .unexpected(reason), into: &effects)
            }
            if case .observerInfo = message { handlers[index].isObserver = true }
            introduce(
                index, info, accepted: accepted.rawValue >> 32, at: now, &durable, into: &effects)
        case (.invited, .ackEpoch(let lastZxid, let currentEpoch)):
            accept(
                index, lastZxid: lastZxid, currentEpoch: Int64(currentEpoch), at: now, &durable,
                into: &effects)
        case (_, .ping(let zxid, _))
        where zxid.round != nil && handlers[index].attended != nil:
            handlers[index].attended = handlers[index].attended.map {
                $0.lowerBound...max($0.upperBound, zxid.round ?? 0)
            }
            advance(&durable, at: now, into: &effects)
        case (.streaming, _), (.synchronizing, _), (.synchronized, _):
            synchronized(index, message, at: now, &durable, into: &effects)
        // The learner may send nothing else until the leader has answered. ZooKeeper also closes
        // the connection.
        default: refuse(message, from: index, into: &effects)
        }
    }

    /// Reports a duplicate server id when two processes answer the leader in turn, which a restart cannot
    /// explain. Only answers count, because an introduction may arrive after its process has ended.
    mutating func reportDuplicate(of index: Int, into effects: inout [QuorumPeer.Effect]) {
        let server = handlers[index].server
        guard let incarnation = handlers[index].summary?.status?.incarnation,
            incarnation != processes[server]?.latest
        else { return }

        let known = processes.updateValue((incarnation, processes[server]?.latest), forKey: server)
        if known?.previous == incarnation, duplicates.insert(server).inserted {
            effects.append(.report(.duplicateID(server)))
        }
    }
}
