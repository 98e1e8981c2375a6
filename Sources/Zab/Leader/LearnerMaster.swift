import AviaryWire

/// A server that synchronizes learners and forwards transactions to them: a leader, or a follower
/// acting as observer master.
///
/// Source: LearnerMaster, ZooKeeper 3.9.5.
protocol LearnerMaster {
    var settings: QuorumSettings { get }
    /// The learners, in the order in which they connected.
    var handlers: [LearnerHandler] { get set }
    var timeline: ZxidTimeline { get }

    /// Sends a learner the next part of the history with `bring`, and NEWLEADER after the last part.
    mutating func synchronize(
        _ index: Int, _ durable: borrowing DurableState, log: [Proposal]?,
        into effects: inout [QuorumPeer.Effect])
}

extension LearnerMaster {
    /// Checks the invariants of the learners' state that hold after every event.
    func checkHandlers() {
        for handler in handlers {
            precondition(
                handler.phase == .connected || handlers.count { $0.server == handler.server } == 1,
                "a learner has one link")
            precondition(
                !handler.isReadingLog || handler.phase == .accepted || handler.phase == .streaming,
                "the log is read only for a learner that lacks history")
        }
    }

    // MARK: Links

    mutating func connected(_ link: LinkID, at now: Instant) {
        precondition(index(of: link) == nil, "a link connects once")
        let deadline = now.adding(milliseconds: settings.initTime)
        handlers.append(LearnerHandler(link: link, at: now, deadline: deadline))
    }

    /// Extends the deadline of a learner whose history is being read or sent. The learner cannot
    /// see the former, and an Apache learner does not report the latter.
    ///
    /// - Returns: false if the learner is in another phase, or has disconnected.
    @discardableResult
    mutating func progressed(_ link: LinkID, at now: Instant) -> Bool {
        guard let index = index(of: link),
            handlers[index].isCatchingUp || handlers[index].isReadingLog
        else { return false }
        noteReceived(index, at: now)
        return true
    }

    /// Records catch-up progress. A learner does not time out as long as it makes progress.
    ///
    /// - Returns: whether the learner has made progress.
    @discardableResult
    mutating func note(
        progress: Int64, of index: Int, at now: Instant, into effects: inout [QuorumPeer.Effect]
    ) -> Bool {
        guard progress > handlers[index].catchUp.progress else { return false }
        let server = handlers[index].server
        handlers[index].catchUp.advance(to: progress, of: server, at: now, into: &effects)
        noteReceived(index, at: now)
        return true
    }

    func ping(_ zxid: Zxid, into effects: inout [QuorumPeer.Effect]) {
        for handler in handlers where handler.isForwarded || handler.isAviary {
            effects.append(.sendToLearner(.ping(zxid), handler.link))
        }
    }

    mutating func echo(_ time: Int64, to index: Int, into effects: inout [QuorumPeer.Effect]) {
        handlers[index].echo = time
        send(.echo(time), to: index, into: &effects)
    }

    /// The echoes that are stuck behind a backlog, and so are sent again over the election port.
    mutating func takeDelayedEchoes(at now: Instant) -> [(ServerID, LogSummary.Echo)] {
        let due = timeline.position(2 * settings.pingInterval, before: now)
        return handlers.indices.compactMap { index in
            guard let received = handlers[index].received, received < due,
                let time = handlers[index].echo.take(),
                let status = handlers[index].summary?.status
            else { return nil }
            return (
                handlers[index].server, LogSummary.Echo(time: time, incarnation: status.incarnation)
            )
        }
    }

    func index(of link: LinkID) -> Int? {
        handlers.indices.first { handlers[$0].link == link }
    }

    /// The links of the learners that meet a condition.
    @inline(__always)
    func links(where isWanted: (borrowing LearnerHandler) -> Bool) -> [LinkID] {
        // Accessed in place: an iterator would copy each handler.
        let handlers = handlers
        var links: [LinkID] = []
        for index in handlers.indices where isWanted(handlers[index]) {
            links.reserveCapacity(handlers.count)
            links.append(handlers[index].link)
        }
        return links
    }

    mutating func disconnect(
        _ index: Int, _ reason: QuorumPeer.DisconnectReason, into effects: inout [QuorumPeer.Effect]
    ) {
        let handler = handlers.remove(at: index)
        let server = handler.phase == .connected ? nil : handler.server
        effects.append(.report(.disconnectedLearner(server, handler.link, reason)))
        effects.append(.disconnectLearner(handler.link))
    }

    /// Disconnects a learner that sent a message that is invalid in its phase.
    mutating func refuse(
        _ message: LearnerMessage, from index: Int, into effects: inout [QuorumPeer.Effect]
    ) {
        let phase = caseName(handlers[index].phase)
        disconnect(index, .unexpected("\(caseName(message)) while \(phase)"), into: &effects)
    }

    /// Closes the previous link of a learner that reconnected before this server noticed the link's
    /// loss.
    mutating func dropOlderLink(
        than index: Int, into effects: inout [QuorumPeer.Effect]
    ) {
        let (link, server) = (handlers[index].link, handlers[index].server)
        let older = handlers.firstIndex { $0.server == server && $0.link != link }
        if let older { disconnect(older, .replaced, into: &effects) }
    }

    /// Restarts the learner's timeout.
    mutating func noteReceived(_ index: Int, at now: Instant) {
        let limit = handlers[index].phase < .active ? settings.initTime : settings.syncTime
        handlers[index].deadline = now.adding(milliseconds: limit)
    }

    func send(
        _ message: LeaderMessage, to index: Int, into effects: inout [QuorumPeer.Effect]
    ) {
        effects.append(.sendToLearner(message, handlers[index].link))
    }

    func answer(
        _ message: LeaderMessage, to link: LinkID, into effects: inout [QuorumPeer.Effect]
    ) {
        guard let index = index(of: link), handlers[index].phase == .active else { return }
        send(message, to: index, into: &effects)
    }

    /// Sends UPTODATE. The learner's lag is measured from now, so that a learner with a long
    /// backlog is disconnected before it receives UPTODATE and starts serving stale data.
    mutating func activate(_ index: Int, into effects: inout [QuorumPeer.Effect]) {
        handlers[index].phase = .active
        if handlers[index].isAviary { handlers[index].received = timeline.latest }
        send(.upToDate, to: index, into: &effects)
    }

    /// Source: LearnerHandler.ping and SyncLimitCheck.check, ZooKeeper 3.9.5.
    mutating func dropSilent(
        at now: Instant, into effects: inout [QuorumPeer.Effect]
    ) {
        let owedSince = now.adding(milliseconds: -settings.syncTime)
        for index in handlers.indices.reversed() {
            let limit = settings.lagLimit(isObserver: handlers[index].isObserver)
            let due = settings.applies(.lagLimit) ? timeline.position(limit, before: now) : .none
            if let owed = handlers[index].owed, owed.since <= owedSince || owed.zxid <= due {
                disconnect(index, .slow(owed.zxid), into: &effects)
            } else if let received = handlers[index].received, received < due {
                disconnect(index, .slow(due), into: &effects)
            } else if handlers[index].deadline <= now {
                disconnect(index, .silent, into: &effects)
            }
        }
    }
}
