import AviaryWire
import DequeModule
import NIOCore
import Zab

/// What a learner has its leader do for its clients.
///
/// Source: FollowerRequestProcessor, CommitProcessor and Learner.validateSession, ZooKeeper 3.9.5.
extension ServerCore {
    /// Gives the leader a write, or a session's beginning or end.
    mutating func forward(_ request: ForwardedRequest, for connection: ConnectionID?) {
        guard let code = OpCode(rawValue: request.type) else { return }
        // The leader refuses a multi that cannot be read.
        var create2s: Set<Int>?
        if code == .multi, let body = try? WriteBody(.multi, JuteReader(request.body)) {
            create2s = body.create2s
        }
        forwarded.add(
            ForwardedRequests.Write(
                session: request.session, cxid: request.cxid, request: code,
                create2s: create2s,
                connection: connection, arrivedAt: now.monotonicMilliseconds))
        drive(.forward(.request(request)))
    }

    /// A client's write, unread: what is wrong with it the leader says.
    mutating func forwardWrite(
        _ header: RequestHeader, _ code: OpCode, _ reader: consuming JuteReader, on slot: UInt32,
        reply: inout ByteBuffer
    ) {
        let body = reader.span(reader.position..<reader.position + reader.remaining)
        let request = ForwardedRequest(
            session: connections[slot].session, cxid: header.xid, type: code.rawValue, body: body,
            identities: connections[slot].identities)
        if code == .sync {
            forwardSync(request, on: slot, reply: &reply)
            return
        }
        if code == .closeSession { connections[slot].phase = .ending }
        awaitTransaction(header.xid, code, JuteReader(body), on: slot)
        forward(request, for: connections[slot].id)
    }

    private mutating func forwardSync(
        _ request: ForwardedRequest, on slot: UInt32, reply: inout ByteBuffer
    ) {
        var reader = JuteReader(request.body)
        guard let sync = try? PathRequest(from: &reader) else {
            refuse(request.cxid, .marshallingError, on: slot, reply: &reply)
            return
        }
        throttle.wait(.inFlight(cost: request.body.byteCount), on: &connections[slot])
        let waiting = InFlight(
            zxid: .zero, work: .sync(path: sync.path),
            caller: InFlight.Caller(
                request: .sync, xid: request.cxid, connection: connections[slot].id,
                arrivedAt: now.monotonicMilliseconds))
        forwarded.syncs.append(.client(waiting))
        drive(.forward(.request(request)))
    }

    /// Asks the leader whether a session that has come here may go on.
    mutating func revalidate(_ session: SessionID, on slot: UInt32) {
        forwarded.add(
            ForwardedRequests.Revalidation(
                session: session, asker: .client(connections[slot].id)))
        let timeout = connections[slot].timeoutMilliseconds
        drive(.forward(.revalidate(session, timeoutMilliseconds: timeout)))
    }

    mutating func receive(_ message: LeaderMessage) {
        switch message {
        case .sync:
            switch forwarded.syncs.popFirst() {
            case .client(let sync):
                if case .sync(let path, _) = sync.work { completeSync(of: path, for: sync.caller) }
            case .observer(let link): drive(.answer(.sync, link))
            case nil: break
            }
        case .revalidated(let session, let isValid):
            let asker = forwarded.takeRevalidation(of: session)
            if isValid { forwarded.owners[session] = asker }
            switch asker {
            case .client(let id): revalidated(session, isValid, for: id)
            case .observer(let link):
                if isValid { cutOff(session, .movedOn) }
                drive(.answer(message, link))
            case nil: break
            }
        default: break
        }
    }

    /// Hands on what an observer asks of the leader, which takes its clients for ours.
    ///
    /// Source: ObserverMaster.processLearnerRequest and FollowerZooKeeperServer, ZooKeeper 3.9.5.
    mutating func relay(_ message: LearnerMessage, from link: LinkID) {
        switch message {
        case .request(let request):
            if hasMoved(request.session, from: link) {
                // Only the leader could refuse this one request, and the observer would wait for that.
                effects.notices.append(
                    .quorum(.dismissed(nil, link, .sessionMoved(request.session))))
                effects.peers.append(.disconnectLearner(link))
                return drive(.learnerLost(link))
            }
            if request.type == OpCode.sync.rawValue { forwarded.syncs.append(.observer(link)) }
        case .revalidate(let session, _):
            forwarded.add(
                ForwardedRequests.Revalidation(session: session, asker: .observer(link)))
        case .ping(_, let touched):
            for touch in touched { forwarded.touched[touch.session] = touch }
            return
        default: return
        }
        drive(.forward(message))
    }

    private func hasMoved(_ session: SessionID, from link: LinkID) -> Bool {
        switch forwarded.owners[session] {
        case .client: true
        case .observer(let owner): owner != link
        case nil: false
        }
    }

    /// Tells a client that waits for it whether its session goes on.
    mutating func revalidated(_ session: SessionID, _ isValid: Bool, for id: ConnectionID) {
        guard connections.contains(id), connections[id.slot].phase == .establishing else { return }
        var reply = ByteBuffer()
        swap(&reply, &connections[id.slot].outbox)
        if isValid {
            resume(session, on: id.slot, reply: &reply)
            takeEarlyFrames(on: id.slot, reply: &reply)
        } else {
            refuseSession(on: id.slot, .unknownSession(session), reply: &reply)
        }
        swap(&reply, &connections[id.slot].outbox)
        list(id.slot)
    }
}
