package import AviaryWire
import DequeModule
import NIOCore
import Zab

/// The steps of a session's life that need the ensemble.
extension ServerCore {
    /// Handles a connection's first frame.
    mutating func handshake(_ frame: RawSpan, on slot: UInt32, reply: inout ByteBuffer)
        throws(WireError)
    {
        var reader = JuteReader(frame)
        let request = try ConnectRequest(from: &reader)
        guard servesClients else {
            context.statistics.connectionsWithoutLeader += 1
            return connections.close(slot, .notServing, &context)
        }

        // This comes before the session is looked at, which would renew it.
        if authenticator.closeIfBlocked(slot, &connections, &context) { return }

        // The root's ACL is written last.
        let isTreeUnprotected = awaitsInitialTree && tree.stat(of: .root).aversion == 0
        if isTreeUnprotected, !connections[slot].identities.contains(.superUser) {
            return connections.close(slot, .notServing, &context)
        }

        let waits =
            request.session != .none
            && (peer.logsMoves || peer.nextSyncRound > 0
                || pipeline.hasRequest(of: request.session))
        let mode: SessionLifecycle.Mode =
            isReadOnly ? .readOnly : isLearner ? .learner : .leader(resumesAtOnce: !waits)
        let connection = connections[slot].id
        switch sessions.handshake(
            request, as: mode, on: slot, reply: &reply, database, &connections, &context)
        {
        case .finished: break
        case .create(let id):
            submitSession(
                id, timeoutMilliseconds: connections[slot].timeoutMilliseconds, for: connection)
        case .move(let id): confirmSession(id, for: connection)
        case .revalidate(let id) where isLearner: revalidate(id, on: slot)
        case .revalidate(let id):
            guard isReadOnly || decideEnd(of: id, for: connection) else { return }
            sessions.refuseSession(
                on: slot, .unknownSession(id), reply: &reply, &connections, &context)
        }
    }

    /// Proposes a createSession, or forwards it to the leader.
    mutating func submitSession(
        _ id: SessionID, timeoutMilliseconds timeout: Int32, for connection: ConnectionID?
    ) {
        if isLearner {
            return forward(
                ForwardedRequest(creating: id, timeoutMilliseconds: timeout), for: connection)
        }
        propose(
            .createSession(timeoutMilliseconds: timeout), as: .createSession, session: id, xid: 0,
            for: connection)
    }

    // MARK: Expired sessions

    /// Arranges to notify a client that its session has expired. A leader may have been deposed
    /// without knowing it, and the session may still be alive under the new leader. The leader
    /// therefore replies only after a quorum has acknowledged the closeSession or, for an unknown
    /// session, any new proposal.
    ///
    /// Deviation: ZooKeeper replies immediately (SessionTrackerImpl.touchSession, LearnerHandler's
    /// REVALIDATE, 3.9.5), and a client may be notified of an expiry that is never committed, which
    /// orphans its ephemeral nodes.
    ///
    /// - Returns: true if the client can be notified now; otherwise it is notified after the
    ///   commit.
    mutating func decideEnd(
        of id: SessionID, for connection: ConnectionID? = nil, over link: LinkID? = nil
    ) -> Bool {
        if sessions[id] == nil && voterCount > 1 {
            let nobody = Origin(session: id, identities: [], xid: 0, connection: nil)
            proposeError(.sessionExpired, .createSession, for: nobody)
        }
        if pipeline.isEmpty { return true }
        deferRevalidation(of: id, isValid: false, for: connection, over: link)
        return false
    }

    /// Answers a client or a learner that resumes a valid session, once no earlier write of it can
    /// still take effect. See Design/0035-connections-outlast-leaders.md.
    mutating func confirmSession(
        _ id: SessionID, for connection: ConnectionID? = nil, over link: LinkID? = nil
    ) {
        let round = link.map { peer.nextSyncRound(over: $0) } ?? peer.nextSyncRound
        if isLeading, peer.logsMoves {
            let origin = Origin(
                session: id, identities: [], xid: TxnHeader.moveCxid, connection: nil)
            proposeError(.sessionMoved, .error, for: origin)
            guard isLeading else { return }
            sessions.noteMove(of: id, at: pipeline.lastProposed)
            deferRevalidation(of: id, isValid: true, for: connection, over: link)
        } else if round > 0 || pipeline.hasRequest(of: id) {
            // A learner may have received a closeSession proposal since the leader confirmed the
            // session.
            let isEnding = isLearner && pipeline.hasRequest(of: id, .closeSession)
            deferRevalidation(of: id, isValid: !isEnding, for: connection, over: link, round: round)
            if round > 0 { drive(.confirmLeadership) }
        } else {
            answerRevalidation(of: id, isValid: true, for: connection, over: link)
        }
    }

    mutating func deferRevalidation(
        of id: SessionID, isValid: Bool, for connection: ConnectionID?, over link: LinkID?,
        round: Int64 = 0
    ) {
        let caller = InFlight.Caller(
            request: .createSession, xid: 0, connection: connection,
            arrivedAt: now.monotonicMilliseconds)
        pipeline.appendBarrier(
            .revalidation(of: id, isValid: isValid, over: link), round: round, for: caller)
    }

    mutating func answerRevalidation(
        of id: SessionID, isValid: Bool, for connection: ConnectionID?, over link: LinkID?
    ) {
        if let link { drive(.answer(.revalidated(id, isValid: isValid), link)) }
        guard let connection, connections.contains(connection), case let slot = connection.slot,
            connections[slot].phase == .establishing
        else { return }
        withOutbox(of: slot) { core, reply in
            if isValid {
                core.sessions.resume(id, on: slot, reply: &reply, &core.connections, &core.context)
            } else {
                core.sessions.refuseSession(
                    on: slot, .unknownSession(id), reply: &reply, &core.connections, &core.context)
            }
        }
        connections.list(slot, &context)
    }

    /// Expires a session as if it had timed out.
    ///
    /// - Returns: false if there is no such session, or this server may not expire it: only a
    ///   leader expires global sessions.
    @discardableResult
    package mutating func expire(_ id: SessionID, at now: Now, into output: inout StepEffects)
        -> Bool
    {
        enter(&output, at: now)
        defer { leave(&output) }
        return expire(id)
    }

    /// Suspends expiry while a stalled disk holds up commits, but not if a quorum commits without it.
    @inline(__always)
    mutating func reviewExpiryPause() {
        let overdue = now.monotonicMilliseconds - settings.tickTimeMilliseconds / 2
        let isStalled =
            isStorageStalled
            && (voterCount == 1 || pipeline.inFlight.waitingSince ?? .max <= overdue)
        sessions.setExpiry(isPaused: isStalled, at: now)
    }

    mutating func expireSessions() {
        guard let slice = sessions.takeExpired(in: database.tree, at: now) else { return }
        for id in slice { expire(id) }
        sessions.delayNextSlice(until: isLeading ? pipeline.lastProposed : .zero)
    }

    @discardableResult
    mutating func expire(_ id: SessionID) -> Bool {
        guard let session = sessions[id], !session.isClosing, session.isLocal || isLeading
        else { return false }
        context.statistics.sessionsExpired += 1
        context.effects.notices.append(
            .sessionExpired(id, timeoutMilliseconds: session.timeoutMilliseconds))
        if session.isLocal {
            sessionEnded(id)
        } else {
            proposeClose(of: id, xid: 0, for: nil)
        }
        return true
    }

    /// A password with which this server resumes a session. Never show it to anyone.
    package func password(of id: SessionID) -> [UInt8] { sessions.passwords.password(of: id) }

    /// See `SessionLifecycle.barred`.
    package var barred: Set<SessionID> {
        get { sessions.barred }
        set { sessions.barred = newValue }
    }

    /// Closes a session's connection to this server. The session lives on until it times out.
    ///
    /// - Returns: whether the session had a connection here.
    @discardableResult
    package mutating func cutOff(_ id: SessionID, into output: inout StepEffects) -> Bool {
        enter(&output)
        defer { leave(&output) }
        return sessions.cutOff(id, .barred, &connections, &context)
    }

    /// Rejects further requests from the session, which ends when the close is committed.
    mutating func proposeClose(of id: SessionID, xid: Int32, for connection: ConnectionID?) {
        sessions.beginClosing(id, lag: peer.maximumLearnerLag, &context)
        let txn = pipeline.prepareClose(of: id, in: database.tree)
        propose(txn, as: .closeSession, session: id, xid: xid, for: connection)
    }

    /// A closeSession is committed: closes the session's connection, if any.
    mutating func sessionEnded(_ id: SessionID) {
        sessions.end(id, &connections, &context)
        forwarded.owners[id] = nil
        holder.closing.remove(id)
    }
}
