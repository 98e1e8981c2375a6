import AviaryWire

/// Lets a follower send committed transactions to observers, to take load off the leader
/// (`observerMasterPort`). Their clients' requests are forwarded to the leader.
///
/// Source: ObserverMaster, ZooKeeper 3.9.5.
struct ObserverMaster: LearnerMaster, Sendable {
    let settings: QuorumSettings
    let epoch: Int64
    /// Whether the leader does; see `LogSummary.logsMoves`.
    var logsMoves = false
    var handlers: [LearnerHandler] = []
    private(set) var timeline = ZxidTimeline()
    /// Whether this follower's own tree has a digest mismatch. If so, a snapshot from this follower
    /// cannot repair an observer's tree.
    var hasMismatch = false
    /// See `Learner.Service.heardAt`.
    var heardAt: Instant?
    private var nextPing: Instant?
    /// The last applied zxid, or the start of the epoch if it has begun and has no transaction yet.
    private(set) var last: Zxid
    /// Reconfigurations that are committed but not applied, and the designated leader of each.
    private var changes: [(zxid: Zxid, leader: ServerID)] = []

    init(_ settings: QuorumSettings, epoch: Int64, last: Zxid) {
        self.settings = settings
        self.epoch = epoch
        self.last = last
    }

    private var epochZxid: Zxid { Zxid(epoch: epoch) }

    /// When the next ping is due; nil while no observer is connected.
    var deadline: Instant? { handlers.isEmpty ? nil : nextPing }

    mutating func lost(_ link: LinkID) {
        if let index = index(of: link) { handlers.remove(at: index) }
    }

    mutating func deadlinePassed(at now: Instant, into effects: inout [QuorumPeer.Effect]) {
        guard let nextPing, nextPing <= now else { return }
        self.nextPing = now.adding(milliseconds: settings.pingInterval)
        timeline.record(last, at: now, horizon: settings.lagLimit(isObserver: true))
        dropSilent(at: now, into: &effects)
        ping(last, into: &effects)
    }

    func checkInvariants(_ durable: borrowing DurableState) {
        checkHandlers()
        precondition(
            last <= max(durable.applied, epochZxid), "only applied transactions are passed on")
    }

    // MARK: Messages from observers

    mutating func receive(
        _ messages: [LearnerMessage], from link: LinkID, at now: Instant,
        _ durable: borrowing DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        for message in messages {
            guard let index = index(of: link) else { return }
            if case .catchingUp(let progress) = message {
                note(progress: progress, of: index, at: now, into: &effects)
                continue
            }
            if case .ping(let zxid, _) = message { handlers[index].received = zxid }
            noteReceived(index, at: now)
            receive(message, from: index, at: now, durable, into: &effects)
        }
        if nextPing == nil { nextPing = now.adding(milliseconds: settings.pingInterval) }
    }

    private mutating func receive(
        _ message: LearnerMessage, from index: Int, at now: Instant,
        _ durable: borrowing DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        switch (handlers[index].phase, message) {
        case (.connected, .observerInfo(let info, let accepted)):
            introduce(index, info, accepted: accepted, durable, into: &effects)
        case (.invited, .ackEpoch(let lastZxid, _)):
            handlers[index].lastZxid = lastZxid
            handlers[index].phase = .accepted
            synchronize(index, durable, into: &effects)
        case (.synchronizing, .ack(epochZxid, _)):
            activate(index, into: &effects)
        // Some Apache versions acknowledge each transaction.
        case (.streaming, .ack), (.synchronizing, .ack), (.active, .ack), (.active, .audited),
            (_, .unknown):
            break
        case (.active, .echo(let time)):
            // Backdate the echo by this follower's own lag. The observer's session updates reach
            // the leader through this follower, so the two delays add up.
            let lag = now.milliseconds - (heardAt ?? now).milliseconds
            echo(time &- lag, to: index, into: &effects)
        case (.active, .digestMismatch):
            if !hasMismatch { send(.digestMismatch, to: index, into: &effects) }
        case (.active, .requests), (.active, .revalidate), (.active, .ping), (.active, .extensions),
            (.active, .reclaim):
            effects.append(
                .receivedFromLearner(message, handlers[index].server, handlers[index].link))
        default: refuse(message, from: index, into: &effects)
        }
    }

    private mutating func introduce(
        _ index: Int, _ info: LearnerInfo?, accepted: Zxid, _ durable: borrowing DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        guard let info else {
            let reason = "a handshake in ZooKeeper 3.3's format"
            return disconnect(index, .unexpected(reason), into: &effects)
        }
        handlers[index].server = info.server
        handlers[index].isObserver = true
        handlers[index].summary = info.summary
        handlers[index].phase = .invited
        // Report the highest possible zxid of this epoch, so that an observer that is ahead of this
        // follower sees no conflict. The leader has every transaction of this epoch that an
        // observer can have, even if this follower does not yet.
        var summary = durable.summary
        summary.logsMoves = logsMoves
        summary.last = max(summary.last, Zxid(epochZxid.rawValue | Int64(UInt32.max)))
        send(
            .leaderInfo(epochZxid, protocolVersion: LearnerInfo.currentProtocol, summary: summary),
            to: index, into: &effects)
        let acceptedEpoch = accepted.rawValue >> 32
        if acceptedEpoch > epoch, !handlers[index].mayIgnoreEpoch {
            disconnect(index, .epochAhead(acceptedEpoch), into: &effects)
        } else if let other = info.summary, !summary.covers(other) {
            disconnect(index, .otherHistory, into: &effects)
        } else {
            dropOlderLink(than: index, into: &effects)
        }
    }

    // MARK: History

    /// Sends an observer the next part of the history. An observer that is ahead of this follower
    /// waits until the follower has caught up.
    mutating func synchronize(
        _ index: Int, _ durable: borrowing DurableState, log: [Proposal]? = nil,
        into effects: inout [QuorumPeer.Effect]
    ) {
        guard handlers[index].lastZxid <= last,
            bring(index, to: last, durable, log: log, into: &effects)
        else { return }
        // A proposed configuration is sent later, with its commit.
        let configuration = durable.membership.committed.text
        send(.newLeader(epochZxid, configuration: configuration), to: index, into: &effects)
    }

    mutating func noteChange(_ zxid: Zxid, leader: ServerID) { changes.append((zxid, leader)) }

    /// Sends the observers the transactions that are about to be applied.
    ///
    /// - Parameter durable: the state before they are applied.
    mutating func announce(
        appliedUpTo end: Zxid, _ durable: borrowing DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        let observers = links { $0.isForwarded }
        if !observers.isEmpty {
            durable.history.forEachRun(after: last, upTo: end) { run in
                effects.append(.sendToLearners(message(for: run), observers))
            }
        }
        last = max(last, end)
        changes.removeAll { $0.zxid <= end }
    }

    private func message(for run: ProposalRun) -> LeaderMessage {
        guard let change = changes.first(where: { $0.zxid == run.first }),
            let proposal = run.reconfiguration
        else { return .informs(run) }
        return .informAndActivate(change.zxid, leader: change.leader, proposal.bytes)
    }
}
