import AviaryWire
import DequeModule
import NIOCore
import Zab

/// Forwards the requests of a learner's clients to the leader.
///
/// Source: FollowerRequestProcessor, CommitProcessor and Learner.validateSession, ZooKeeper 3.9.5.
extension ServerCore {
    /// Forwards a createSession or a closeSession that this server has made up.
    mutating func forward(_ request: ForwardedRequest, for connection: ConnectionID?) {
        guard let code = request.header.opCode else { return }
        forwarded.add(
            ForwardedRequests.Write(
                session: request.header.session, cxid: request.header.cxid, request: code,
                requestedCodes: nil,
                connection: connection, arrivedAt: now.monotonicMilliseconds))
        send(request)
    }

    mutating func send(_ request: ForwardedRequest) { send(request.header, body: request.body) }

    /// Adds a request to the open run.
    private mutating func send(_ request: borrowing RequestRun.Header, body: RawSpan) {
        forwarded.unsent.append(request, body: body)
        if forwarded.unsent.byteCount >= settings.maximumRunBytes { endRun() }
    }

    /// Forwards a client's write. The leader validates it, and rejects it if it is malformed.
    mutating func forwardWrite(
        _ header: RequestHeader, _ code: OpCode, _ reader: JuteReader, on slot: UInt32,
        reply: inout ByteBuffer
    ) {
        let body = reader.span(reader.position..<reader.position + reader.remaining)
        let session = connections[slot].session
        if code == .sync {
            let request = RequestRun.Header(
                session: session, cxid: header.xid, type: code.rawValue,
                identities: connections[slot].identities)
            return forwardSync(
                ForwardedRequest(request, body: body), reader, on: slot, reply: &reply)
        }

        // The reply to Keeper's extensions has a form that the transaction does not show.
        var (type, removalBytes) = (code.rawValue, 0)
        var requestedCodes: [Int: OpCode]?
        if code == .multi || code == .removeRecursive,
            let write = try? WriteBody(
                code, JuteReader(body), allowsExtensions: connections[slot].dialect.hasExtensions)
        {
            if code == .multi, write.usesExtensions { type = ForwardedRequest.extendedMultiType }
            requestedCodes = write.requestedCodes
            removalBytes = tree.expectedRemovalBytes(write, settings)
        }

        if code == .closeSession { connections[slot].phase = .ending }
        awaitTransaction(header.xid, code, reader, removalBytes: removalBytes, on: slot)
        forwarded.add(
            ForwardedRequests.Write(
                session: session, cxid: header.xid, request: code, requestedCodes: requestedCodes,
                connection: connections[slot].id, arrivedAt: now.monotonicMilliseconds))

        let request = RequestRun.Header(
            session: session, cxid: header.xid, type: type, identities: connections[slot].identities
        )
        send(request, body: body)
    }

    private mutating func forwardSync(
        _ request: ForwardedRequest, _ body: JuteReader, on slot: UInt32, reply: inout ByteBuffer
    ) {
        var reader = body
        guard let sync = try? PathRequest(from: &reader) else {
            refuse(request.header.cxid, .marshallingError, on: slot, reply: &reply)
            return
        }
        awaitLeader(body, cost: request.body.byteCount, on: slot)
        let waiting = InFlight.Barrier(
            work: .sync(path: sync.path),
            caller: InFlight.Caller(
                request: .sync, xid: request.header.cxid, connection: connections[slot].id,
                arrivedAt: now.monotonicMilliseconds))
        forwarded.syncs.append(.client(waiting))
        send(request)
    }

    /// Asks the leader whether a reconnecting client's session is still valid.
    mutating func revalidate(_ session: SessionID, on slot: UInt32) {
        beginRevalidation(of: session, for: .client(connections[slot].id))
        let timeout = connections[slot].timeoutMilliseconds
        drive(.forward(.revalidate(session, timeoutMilliseconds: timeout)))
    }

    /// Takes a session from its earlier connection or observer. The leader accepts the session's
    /// requests from this server as soon as it has the revalidation. A request that was delayed on
    /// the earlier connection would then run after later ones.
    private mutating func beginRevalidation(
        of session: SessionID, for requester: ForwardedRequests.Requester
    ) {
        sessions.cutOff(session, .movedOn, &connections, &context)
        forwarded.owners[session] = requester
        forwarded.add(ForwardedRequests.Revalidation(session: session, requester: requester))
    }

    mutating func receive(_ message: LeaderMessage) {
        switch message {
        case .sync:
            switch forwarded.syncs.popFirst() {
            case .client(let sync):
                if case .sync(let path) = sync.work { completeSync(of: path, for: sync.caller) }
                if case .revalidation(let session, _, _) = sync.work {
                    answerRevalidation(
                        of: session, isValid: tree.sessions[session] != nil,
                        for: sync.caller.connection, over: nil)
                }
                connections.openWindow(&context)
            case .observer(let link): drive(.answer(.sync, link))
            case .holder: holder.settle()
            case .feed: feedSync.complete(at: tree.lastProcessedZxid)
            case nil: break
            }
        case .revalidated(let session, let isValid):
            let requester = forwarded.takeRevalidation(of: session)
            if !isValid { forwarded.owners[session] = nil }
            switch requester {
            case .client(let id) where isValid && observesApache: confirmAfterSync(session, for: id)
            case .client(let id) where isValid: confirmSession(session, for: id)
            case .client(let id):
                answerRevalidation(of: session, isValid: false, for: id, over: nil)
            case .observer(let link) where isValid:
                sessions.cutOff(session, .movedOn, &connections, &context)
                confirmSession(session, over: link)
            case .observer(let link): drive(.answer(message, link))
            case nil: break
            }
        case .extensions(let supporters): adoptSupporters(supporters)
        case .succession(let message): drive(.succession(.announced(message)))
        case .clock(let time): feedSync.note(leaderClock: time)
        default: break
        }
    }

    private var observesApache: Bool {
        if case .observing = peer.role { !peer.followsAviary } else { false }
    }

    /// Defers a session's confirmation until a sync completes; see `confirmSession`. An Apache
    /// leader answers a revalidation immediately, and an observer receives no proposals, so it
    /// cannot wait for the session's pending transactions itself. The leader answers the sync only
    /// after committing them.
    private mutating func confirmAfterSync(_ session: SessionID, for id: ConnectionID) {
        let waiting = InFlight.Barrier(
            work: .revalidation(of: session, isValid: true, over: nil),
            caller: InFlight.Caller(
                request: .createSession, xid: 0, connection: id,
                arrivedAt: now.monotonicMilliseconds))
        forwarded.syncs.append(.client(waiting))
        send(ForwardedRequest(syncing: session))
    }

    /// Relays an observer's message to the leader, which treats the observer's clients as ours.
    ///
    /// Source: ObserverMaster.processLearnerRequest and FollowerZooKeeperServer, ZooKeeper 3.9.5.
    mutating func relay(_ message: LearnerMessage, from link: LinkID) {
        switch message {
        case .requests(var run):
            takeRequests(of: &run) { core, request, body in
                core.relay(request, body: body, from: link)
                return true
            }
            return
        case .revalidate(let session, _):
            beginRevalidation(of: session, for: .observer(link))
        case .reclaim(let touched, _):
            for touch in touched { forwarded.owners[touch.session] = .observer(link) }
        case .ping(_, let touched):
            for touch in touched { forwarded.touched[touch.session] = touch }
            return
        default: return
        }
        drive(.forward(message))
    }

    private mutating func relay(
        _ request: borrowing RequestRun.Header, body: RawSpan, from link: LinkID
    ) {
        if forwarded.hasMoved(request.session, from: link) {
            // Disconnect the observer. Only the leader can reject a single request, and without
            // a reply the observer would block.
            context.effects.notices.append(
                .quorum(.disconnectedLearner(nil, link, .sessionMoved(request.session))))
            context.effects.peers.append(.disconnectLearner(link))
            return drive(.learnerLost(link))
        }
        if request.type == OpCode.sync.rawValue { forwarded.syncs.append(.observer(link)) }
        send(request, body: body)
    }
}
