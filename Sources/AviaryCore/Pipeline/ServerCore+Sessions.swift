package import AviaryWire
import DequeModule
import NIOCore
import Zab

extension ServerCore {
    /// Handles a connection's first frame, which creates a session or resumes one.
    ///
    /// Source: ZooKeeperServer.processConnectRequest, 3.9.5. Unlike in Apache, the password is
    /// checked before the session's other connection is closed, so that nobody can disconnect
    /// another client.
    mutating func handshake(_ frame: RawSpan, on slot: UInt32, reply: inout ByteBuffer)
        throws(WireError)
    {
        var reader = JuteReader(frame)
        let request = try ConnectRequest(from: &reader)
        guard servesClients else {
            statistics.connectionsWithoutLeader += 1
            close(slot, .notServing)
            return
        }
        statistics.connectionRequests += 1
        let isNew = request.session == .none
        let isAdmitted = connectionThrottle.admits(
            isNew ? settings.localSessions ? .local : .global : .renewal, at: now)
        statistics.connectionTokenDeficit.add(Int64(connectionThrottle.deficit))
        guard isAdmitted else {
            statistics.connectionsRejected += 1
            close(slot, .throttled)
            return
        }
        if request.lastZxidSeen > tree.lastProcessedZxid {
            statistics.unsuccessfulHandshakes += 1
            close(slot, clientAhead(request.lastZxidSeen))
            return
        }
        if isReadOnly && request.readOnly != true {
            close(slot, .readOnly)
            return
        }
        if isNew, let end = tenants.refusal(ofNewSessionOn: &connections[slot], preparer.access) {
            statistics.connectionsRejected += 1
            close(slot, end)
            return
        }
        connections[slot].readOnlyByte = request.readOnly == nil ? nil : isReadOnly
        connections[slot].timeoutMilliseconds = min(
            max(request.timeoutMilliseconds, settings.minimumSessionTimeoutMilliseconds),
            settings.maximumSessionTimeoutMilliseconds)
        if request.session == .none {
            createSession(on: slot, reply: &reply)
        } else {
            reattach(request, on: slot, reply: &reply)
        }
    }

    private mutating func createSession(on slot: UInt32, reply: inout ByteBuffer) {
        let id = sessions.makeID()
        let timeout = connections[slot].timeoutMilliseconds
        connections[slot].session = id
        connections[slot].phase = .establishing
        connections[slot].statistics.lastOperation = .createSession
        let connection = connections[slot].id
        if makesLocalSessions { return createLocalSession(id, on: slot, reply: &reply) }
        if !isLearner {
            sessions.add(id, timeoutMilliseconds: timeout, owner: .connection(connection), at: now)
        }
        submitSession(id, timeoutMilliseconds: timeout, for: connection)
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

    private mutating func reattach(
        _ request: ConnectRequest, on slot: UInt32, reply: inout ByteBuffer
    ) {
        let id = request.session
        statistics.revalidations += 1
        if barred.contains(id) {
            close(slot, .barred)
            return
        }
        let isKnown = sessions[id].map { !$0.isClosing } ?? false
        // Local sessions end when their server's role changes, so report such a session as expired:
        // its client can then open a new one.
        let wasLocal = settings.localSessions && tree.sessions[id] == nil
        if isReadOnly && !isKnown && !wasLocal {
            // Only the leader knows whether a global session is still valid.
            close(slot, .notServing)
            return
        }
        guard request.password == id.password else {
            refuseSession(on: slot, .wrongPassword(id), reply: &reply)
            return
        }
        if isKnown && (!isLearner || sessions[id]?.isLocal == true) {
            return resume(id, on: slot, reply: &reply)
        }
        connections[slot].session = id
        connections[slot].phase = .establishing
        if isLearner {
            revalidate(id, on: slot)
        } else if isReadOnly || decideEnd(of: id, for: connections[slot].id) {
            refuseSession(on: slot, .unknownSession(id), reply: &reply)
        }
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
        if inFlight.isEmpty { return true }
        deferRevalidation(of: id, isValid: false, for: connection, over: link)
        return false
    }

    /// Answers a client or a learner that resumes a valid session.
    ///
    /// A learner matches transactions with requests by session and xid, and some clients restart
    /// their xids on each connection. The answer therefore waits until the session's earlier
    /// transactions are applied, so that none of them can be mistaken for the result of a new
    /// request.
    mutating func confirmSession(
        _ id: SessionID, for connection: ConnectionID? = nil, over link: LinkID? = nil
    ) {
        if inFlight.contains(where: { $0.session == id }) {
            // A learner may have received a closeSession proposal since the leader confirmed the
            // session.
            let isEnding =
                isLearner
                && inFlight.contains(where: {
                    $0.session == id && $0.caller.request == .closeSession
                })
            deferRevalidation(of: id, isValid: !isEnding, for: connection, over: link)
        } else {
            answerRevalidation(of: id, isValid: true, for: connection, over: link)
        }
    }

    private mutating func deferRevalidation(
        of id: SessionID, isValid: Bool, for connection: ConnectionID?, over link: LinkID?
    ) {
        inFlight.append(
            InFlight(
                zxid: lastProposed, work: .revalidation(of: id, isValid: isValid, over: link),
                caller: InFlight.Caller(
                    request: .createSession, xid: 0, connection: connection,
                    arrivedAt: now.monotonicMilliseconds)))
    }

    mutating func answerRevalidation(
        of id: SessionID, isValid: Bool, for connection: ConnectionID?, over link: LinkID?
    ) {
        if let link { drive(.answer(.revalidated(id, isValid: isValid), link)) }
        if let connection { revalidated(id, isValid, for: connection) }
    }

    mutating func refuseSession(on slot: UInt32, _ end: ConnectionEnd, reply: inout ByteBuffer) {
        connections[slot].session = .none
        writeConnectResponse(.refused(readOnly: connections[slot].readOnlyByte), to: &reply)
        statistics.unsuccessfulHandshakes += 1
        close(slot, end)
    }

    /// Attaches a session to this connection, and closes its previous one.
    mutating func resume(_ id: SessionID, on slot: UInt32, reply: inout ByteBuffer) {
        let connection = connections[slot].id
        if let other = sessions[id]?.connection, other != connection, connections.contains(other) {
            close(other.slot, .movedOn)
        }
        let timeout = connections[slot].timeoutMilliseconds
        let owner = SessionTracker.Owner.connection(connection)
        if sessions[id] == nil {
            sessions.add(id, timeoutMilliseconds: timeout, owner: owner, at: now)
        } else {
            sessions.attach(id, to: owner, timeoutMilliseconds: timeout, at: now)
        }
        connections[slot].session = id
        establish(on: slot, reply: &reply)
    }

    /// Completes a connection's handshake once its session has been created.
    mutating func sessionCreated(on slot: UInt32, reply: inout ByteBuffer) {
        let id = connections[slot].session
        let timeout = connections[slot].timeoutMilliseconds
        if sessions[id] == nil {
            let owner = SessionTracker.Owner.connection(connections[slot].id)
            sessions.add(id, timeoutMilliseconds: timeout, owner: owner, at: now)
        }
        establish(on: slot, reply: &reply)
    }

    private mutating func establish(on slot: UInt32, reply: inout ByteBuffer) {
        let id = connections[slot].session
        connections[slot].phase = .established
        writeConnectResponse(
            ConnectResponse(
                timeoutMilliseconds: connections[slot].timeoutMilliseconds, session: id,
                password: id.password, readOnly: connections[slot].readOnlyByte), to: &reply)
    }

    private mutating func writeConnectResponse(
        _ response: ConnectResponse, to reply: inout ByteBuffer
    ) {
        let start = reply.beginFrame()
        response.write(to: &reply)
        reply.endFrame(start)
        statistics.packetsSent += 1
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

    /// The work limit for one slice of session expiries, measured in ephemeral nodes. It amounts to
    /// a few milliseconds.
    static let expirySliceWork = 2048
    private static let workPerExpiry = 4

    var expiryDeadline: Int64 {
        guard sessions.hasOverdue else { return sessions.deadline ?? .max }
        return tree.lastProcessedZxid < expiryBarrier ? .max : now.monotonicMilliseconds + 1
    }

    /// Expires a slice of the sessions that have timed out. Each slice waits until the previous one
    /// is committed; otherwise a single commit could apply all slices at once.
    mutating func expireSessions() {
        if sessions.hasOverdue, tree.lastProcessedZxid < expiryBarrier { return }
        var work = 0
        while work < Self.expirySliceWork, let id = sessions.popExpired(at: now) {
            work += Self.workPerExpiry + (tree.ephemerals[id]?.count ?? 0)
            expire(id)
        }
        expiryBarrier = isLeading && sessions.hasOverdue ? lastProposed : .zero
    }

    @discardableResult
    mutating func expire(_ id: SessionID) -> Bool {
        guard let session = sessions[id], !session.isClosing, session.isLocal || isLeading
        else { return false }
        statistics.sessionsExpired += 1
        effects.notices.append(
            .sessionExpired(id, timeoutMilliseconds: session.timeoutMilliseconds))
        if session.isLocal {
            sessionEnded(id)
        } else {
            proposeClose(of: id, xid: 0, for: nil)
        }
        return true
    }

    /// Closes a session's connection to this server. The session lives on until it times out.
    ///
    /// - Returns: whether the session had a connection here.
    @discardableResult
    package mutating func cutOff(_ id: SessionID, into output: inout StepEffects) -> Bool {
        enter(&output)
        defer { leave(&output) }
        return cutOff(id, .barred)
    }

    @discardableResult
    mutating func cutOff(_ id: SessionID, _ end: ConnectionEnd) -> Bool {
        guard let connection = sessions[id]?.connection, connections.contains(connection)
        else { return false }
        close(connection.slot, end)
        return true
    }

    /// Rejects further requests from the session, which ends when the close is committed.
    mutating func proposeClose(of id: SessionID, xid: Int32, for connection: ConnectionID?) {
        sessions.markClosing(id)
        if settings.localSessions {
            closedSessions.insert(id, retention: peer.maximumLearnerLag, at: now)
        }
        let zxid = lastProposed.next
        let txn = preparer.prepareCloseSession(id, zxid: zxid, in: tree)
        propose(txn, as: .closeSession, session: id, xid: xid, for: connection)
    }

    /// A closeSession is committed: closes the session's connection, if any.
    mutating func sessionEnded(_ id: SessionID) {
        cutOff(id, .sessionOver)
        sessions.remove(id)
        forwarded.owners[id] = nil
    }
}
