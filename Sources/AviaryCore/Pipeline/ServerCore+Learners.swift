import AviaryWire
import NIOCore
import Zab

/// The leader's handling of requests that learners forward.
///
/// Source: LearnerHandler.run and LeaderZooKeeperServer, ZooKeeper 3.9.5.
extension ServerCore {
    mutating func receive(_ message: LearnerMessage, from server: ServerID, over link: LinkID) {
        if case .request = message {} else { noteExtensions(in: message, from: server, over: link) }
        if isLearner { return relay(message, from: link) }
        // An earlier message from the same socket read may have caused a step-down.
        guard isLeading else { return }
        switch message {
        case .candidacy(let candidacy): drive(.succession(.answered(candidacy, by: server, link)))
        case .audited(let zxid, let writer):
            if settings.audits { audits.confirm(zxid, by: writer, over: link) }
        case .ping(_, let touched):
            for touch in touched { sessions.touch(touch.session, at: now) }
        // Requests from a session's earlier connection may be waiting on this link. They would become
        // valid again if a revalidation or a reclaim overtook them.
        case .request, .revalidate, .reclaim:
            if learnerWindows.admits(message, over: link, committed: tree.lastProcessedZxid) {
                take(message, over: link)
            } else if case .revalidate(let session, _) = message {
                sessions.touch(session, at: now)
            } else if case .reclaim(let list, _) = message {
                for held in list { sessions.touch(held.session, at: now) }
            }
        default: break
        }
    }

    /// Processes waiting requests from learners whose windows have opened. Must not be called while
    /// the peer's effects are being executed, because a new proposal would overtake the remaining
    /// effects.
    mutating func takeWaitingRequests() {
        while let (message, link) = learnerWindows.next(committed: tree.lastProcessedZxid) {
            take(message, over: link)
        }
    }

    private mutating func take(_ message: LearnerMessage, over link: LinkID) {
        switch message {
        case .request(let request):
            take(request, over: link)
            learnerWindows.charge(request.body.byteCount, to: link, until: pipeline.lastProposed)
        case .reclaim(let list, let applied):
            sessions.reclaim(list, for: link, applied: applied, at: now)
        case .revalidate(let session, let timeout):
            context.statistics.quorum.revalidations += 1
            if sessions.move(
                session, to: link, timeoutMilliseconds: timeout, &connections, &context)
            {
                confirmSession(session, over: link)
            } else if decideEnd(of: session, over: link) {
                drive(.answer(.revalidated(session, isValid: false), link))
            }
        default: break
        }
    }

    /// Processes a forwarded request. Every request except a sync becomes a transaction, even a
    /// rejected request, because the learner waits for a commit (docs/conformance/pitfalls.md,
    /// H.29).
    private mutating func take(_ request: ForwardedRequest, over link: LinkID) {
        let code = request.opCode
        let origin = Origin(
            session: request.session, identities: request.identities ?? [], xid: request.cxid,
            connection: nil, link: link)
        // An Apache leader accepts any opcode, and a check outside a multi (opcode 13) takes the
        // ensemble down (docs/conformance/pitfalls.md, H.9).
        guard let code, code.kind == .write || code.kind == .keeperWrite || code.kind == .ofServers
        else {
            proposeError(.unimplemented, code ?? .error, for: origin)
            return
        }
        if code == .sync {
            if request.session == .none, request.cxid == FeedSync.cxid {
                drive(.answer(.clock(now.wallMilliseconds), link))
            }
            drive(.answerSync(link))
            return
        }
        if code == .createSession {
            createSession(request, over: link, for: origin)
            return
        }
        if let error = sessions.refusal(of: request.session, over: link, &context) {
            // The learner has submitted it again, and would take the error for that copy's result.
            if error == .sessionMoved, sessions[request.session]?.formerLink == link { return }
            return proposeError(error, code, for: origin)
        }
        if code == .closeSession {
            proposeClose(of: request.session, xid: request.cxid, for: nil)
            return
        }
        do throws(WireError) {
            let body = try WriteBody(
                code, JuteReader(request.body),
                allowsExtensions: request.type != OpCode.multi.rawValue)
            submit(body, for: origin)
            if body.usesExtensions {
                learnerWindows.charge(
                    pipeline.preparer.removalWork.byteCount, to: link, until: pipeline.lastProposed)
            }
        } catch {
            proposeError(.marshallingError, code, for: origin)
        }
    }

    private mutating func createSession(
        _ request: ForwardedRequest, over link: LinkID, for origin: Origin
    ) {
        var reader = JuteReader(request.body)
        guard let timeout = try? reader.readInt(), timeout > 0, request.session != .none else {
            proposeError(.marshallingError, .createSession, for: origin)
            return
        }
        sessions.add(request.session, timeoutMilliseconds: timeout, of: link, at: now)
        propose(
            .createSession(timeoutMilliseconds: timeout), as: .createSession,
            session: request.session, xid: request.cxid, for: nil)
    }
}
