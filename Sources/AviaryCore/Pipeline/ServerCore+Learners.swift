import AviaryWire
import NIOCore
import Zab

/// The leader's handling of requests that learners forward.
///
/// Source: LearnerHandler.run and LeaderZooKeeperServer, ZooKeeper 3.9.5.
extension ServerCore {
    mutating func receive(_ message: LearnerMessage, from server: ServerID, over link: LinkID) {
        noteExtensions(in: message, from: server, over: link)
        if isLearner { return relay(message, from: link) }
        // An earlier message from the same socket read may have caused a step-down.
        guard isLeading else { return }
        switch message {
        case .candidacy(let candidacy): drive(.succession(.answered(candidacy, by: server, link)))
        case .audited(let zxid, let writer):
            if settings.audits { audits.confirm(zxid, by: writer, over: link) }
        case .ping(_, let touched):
            for touch in touched { sessions.touch(touch.session, at: now) }
        case .requests(var run):
            takeRequests(of: &run) { core, request, body in
                // The window may close inside the run, and the leader may run out of zxids.
                let committed = core.tree.lastProcessedZxid
                guard core.isLeading, core.learnerWindows.isOpen(link, committed: committed) else {
                    return false
                }
                core.take(request, body: body, over: link)
                return true
            }
            // The rest waits one by one, so that the learners take turns.
            while isLeading, let request = run.splitFirst() {
                learnerWindows.postpone(.requests(request), over: link)
            }
        // Requests from a session's earlier connection may be waiting on this link. They would become
        // valid again if a revalidation or a reclaim overtook them.
        case .revalidate, .reclaim:
            if learnerWindows.isOpen(link, committed: tree.lastProcessedZxid) {
                return take(message, over: link)
            }
            learnerWindows.postpone(message, over: link)
            if case .revalidate(let session, _) = message {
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
        case .requests(var run):
            takeRequests(of: &run) { core, request, body in
                core.take(request, body: body, over: link)
                return true
            }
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

    private mutating func take(
        _ request: borrowing RequestRun.Header, body: RawSpan, over link: LinkID
    ) {
        process(request, body: body, over: link)
        learnerWindows.charge(body.byteCount, to: link, until: pipeline.lastProposed)
    }

    /// Processes a forwarded request. Every request except a sync becomes a transaction, even a
    /// rejected request, because the learner waits for a commit (Tests/Pitfalls.md,
    /// H.29).
    private mutating func process(
        _ request: borrowing RequestRun.Header, body record: RawSpan, over link: LinkID
    ) {
        let code = request.opCode
        let origin = Origin(
            session: request.session, identities: request.identities ?? [], xid: request.cxid,
            connection: nil, link: link)
        // An Apache leader accepts any opcode, and a check outside a multi (opcode 13) takes the
        // ensemble down (Tests/Pitfalls.md, H.9).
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
            createSession(record, over: link, for: origin)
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
        if isBlocked(origin) { return proposeError(.noAuth, code, for: origin) }
        do throws(WireError) {
            let body = try WriteBody(
                code, JuteReader(record),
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

    private mutating func createSession(_ record: RawSpan, over link: LinkID, for origin: Origin) {
        var reader = JuteReader(record)
        guard let timeout = try? reader.readInt(), timeout > 0, origin.session != .none else {
            proposeError(.marshallingError, .createSession, for: origin)
            return
        }
        sessions.add(origin.session, timeoutMilliseconds: timeout, of: link, at: now)
        propose(
            .createSession(timeoutMilliseconds: timeout), as: .createSession,
            session: origin.session, xid: origin.xid, for: nil)
    }
}
