package import AviaryWire
import DequeModule
import NIOCore
import Zab

/// Keeps clients connected while their member has no leader. See
/// Design/0035-connections-outlast-leaders.md.
///
/// A held connection is answered nothing. Its events, and the replies to writes that turn up in the
/// log, collect in its outbox, which is discarded if the connection is closed.
struct ConnectionHolder: Sendable {
    enum Stage: Sendable {
        /// The member has no leader, or holds nothing.
        case waiting
        /// The member serves again, but requests from its previous link may still commit.
        case reclaiming
        /// The tree has every transaction that the earlier requests can ever become.
        case settled
    }

    struct Held: Sendable {
        let session: SessionID
        let connection: ConnectionID
        let isLocal: Bool
    }

    private static let sessionsPerPacket = 10_000

    /// Some of these connections may have been closed since.
    private var held: [SessionID: Held] = [:]
    /// The last epoch in which all of them were served.
    private(set) var epoch: Int64 = 0
    /// The earliest and the latest upper bound of their holds, in monotonic milliseconds.
    private var (firstDeadline, lastDeadline) = (Int64.max, Int64(0))
    /// See `LastService.searchDeadline`. Failed attempts to join a leader do not move it.
    private var searchDeadline = Int64.max
    /// Sessions whose clients hung up with a closeSession in flight, until they end or move.
    var closing: Set<SessionID> = []
    private(set) var stage = Stage.waiting

    var isEmpty: Bool { held.isEmpty }

    /// Until when a new link to a leader may find connections held.
    var joinDeadline: Int64 { min(lastDeadline, searchDeadline) }

    /// When `closeOverdue` has work, in monotonic milliseconds.
    func deadline(hasFoundLeader: Bool) -> Int64 {
        hasFoundLeader ? firstDeadline : min(firstDeadline, searchDeadline)
    }

    /// The connections that are still held, by session id.
    func all(in connections: borrowing ConnectionTable) -> [Held] {
        held.values.filter { slot(of: $0.session, in: connections) != nil }.sorted {
            $0.session < $1.session
        }
    }

    func slot(of session: SessionID, in connections: borrowing ConnectionTable) -> UInt32? {
        guard let id = held[session]?.connection, connections.contains(id),
            connections[id.slot].flow.isHeld
        else { return nil }
        return id.slot
    }

    /// Holds the connections that can go on under another leader, and closes the others.
    mutating func begin(
        after service: LastService, _ peer: borrowing QuorumPeer,
        _ sessions: borrowing SessionLifecycle, _ tree: borrowing DataTree,
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) {
        if all(in: connections).isEmpty {
            (held, epoch, searchDeadline) = ([:], service.epoch, service.searchDeadline)
            (firstDeadline, lastDeadline) = (.max, 0)
        }
        stage = .waiting
        let time = context.now.monotonicMilliseconds
        for slot in connections.slotsInUse where !connections[slot].flow.isHeld {
            let (id, session) = (connections[slot].id, connections[slot].session)
            let logged = tree.sessions[session]
            let isLocal = context.settings.localSessions && logged == nil
            let timeout = connections[slot].assuredTimeout(
                logged: peer.applies(.loggedTimeout) ? logged : nil)
            let end = service.holdDeadline(timeoutMilliseconds: timeout)
            let failure = connections[slot].obstacleToHold(
                until: end, ownsSession: sessions[session]?.connection == id,
                isLocal: isLocal && peer.applies(.localWrites), at: time)
            if let failure {
                connections.close(slot, .roleChanged(failure), &context)
                continue
            }
            connections.queueOutbox(of: slot, &context)
            connections[slot].flow.buffers.endTurn()
            connections[slot].flow.heldUntil = end
            held[session] = Held(session: session, connection: id, isLocal: isLocal)
            (firstDeadline, lastDeadline) = (min(firstDeadline, end), max(lastDeadline, end))
            context.statistics.connectionsHeld += 1
        }
    }

    /// Closes all connections if no leader is likely, and otherwise those whose clients need the
    /// remaining time to move.
    mutating func closeOverdue(
        _ peer: borrowing QuorumPeer, _ connections: inout ConnectionTable,
        _ context: inout StepContext
    ) {
        let time = context.now.monotonicMilliseconds
        guard !isEmpty, deadline(hasFoundLeader: peer.hasFoundLeader) <= time else { return }
        let isSearchOver = !peer.hasFoundLeader && searchDeadline <= time
        let cause: HoldFailure = peer.isWaitingForDisk ? .diskFailed : .noLeader
        firstDeadline = .max
        for slot in all(in: connections).map(\.connection.slot) {
            let end = connections[slot].flow.heldUntil ?? time
            if isSearchOver || end <= time {
                connections.close(
                    slot, .roleChanged(isSearchOver ? cause : .sessionTimeout), &context)
            } else {
                firstDeadline = min(firstDeadline, end)
            }
        }
        if firstDeadline == .max { held = [:] }
    }

    /// The messages with which a learner takes the sessions over to its new link.
    func reclaims(_ tree: borrowing DataTree, _ connections: borrowing ConnectionTable)
        -> [LearnerMessage]
    {
        let applied = tree.lastProcessedZxid
        var sessions = all(in: connections).map {
            SessionTouch(
                $0.session, timeoutMilliseconds: connections[$0.connection.slot].timeoutMilliseconds
            )
        }
        for id in closing.sorted() {
            if let timeout = tree.sessions[id] {
                sessions.append(SessionTouch(id, timeoutMilliseconds: timeout))
            }
        }
        return stride(from: 0, to: sessions.count, by: Self.sessionsPerPacket).map {
            .reclaim(Array(sessions[$0...].prefix(Self.sessionsPerPacket)), applied: applied)
        }
    }

    mutating func beginReclaiming() {
        precondition(stage == .waiting, "a member loses one leader before it joins the next")
        stage = .reclaiming
    }

    mutating func settle() {
        precondition(stage == .reclaiming, "sessions are reclaimed before they are settled")
        stage = .settled
    }

    /// Call when all connections have been resumed or closed.
    mutating func end() { self = ConnectionHolder() }
}

extension ConnectionTable {
    /// Ends a connection's hold, and takes its unanswered requests. Those that were in flight come
    /// with their frames.
    mutating func release(_ slot: UInt32) -> [(ConnectionFlow.Waiting, frame: ByteBuffer?)] {
        self[slot].flow.heldUntil = nil
        var requests: [(ConnectionFlow.Waiting, frame: ByteBuffer?)] = []
        while let request = self[slot].flow.waiting.first {
            let isInFlight = if case .inFlight = request { true } else { false }
            requests.append((request, isInFlight ? self[slot].flow.submitted.first : nil))
            _ = popWaiting(on: slot)
        }
        return requests
    }
}

extension Connection {
    fileprivate func obstacleToHold(
        until end: Int64, ownsSession: Bool, isLocal: Bool, at time: Int64
    ) -> HoldFailure? {
        guard phase == .established || phase == .ending else { return .connecting }
        guard ownsSession, moveCount <= 1 else { return .sessionGone }
        if flow.submitted.predatesLogin { return .login }
        // A local session resumes without a logged move, so a transaction in the log may stem from
        // an earlier connection that used the same xid.
        if isLocal, !flow.waiting.isEmpty { return .localSession }
        // Resuming renews a session, so a client that has stopped pinging is not held.
        if time - heardAt >= Int64(timeoutMilliseconds) * 2 / 3 { return .silentClient }
        return end > time ? nil : .sessionTimeout
    }

    /// The oldest write or sync in flight, in the form in which it is answered.
    func oldestSubmitted(at now: Now) -> (
        caller: InFlight.Caller, syncPath: ByteString?, codes: [Int: OpCode]?
    )? {
        guard let frame = flow.submitted.first else { return nil }
        var reader = JuteReader(frame.readableBytesSpan)
        guard let header = try? RequestHeader(from: &reader),
            let code = OpCode(rawValue: header.type)
        else { return nil }
        let caller = InFlight.Caller(
            request: code, xid: header.xid, connection: id, arrivedAt: now.monotonicMilliseconds)
        if code == .sync { return (caller, (try? PathRequest(from: &reader))?.path, nil) }
        guard let body = try? WriteBody(code, reader, allowsExtensions: dialect.hasExtensions)
        else { return (caller, nil, nil) }
        return (caller, nil, body.requestedCodes)
    }
}

extension TxnHeader {
    /// The cxid of the error transaction that records a session's move to another connection.
    package static let moveCxid = Int32.min
    /// The cxid of a closeSession that is submitted again after its client has gone. An expiry has 0.
    static let resubmittedCloseCxid = Int32.min + 1

    /// A client may use that cxid too, so the error code decides.
    @inline(__always)
    func isMove(body: JuteReader) -> Bool {
        guard cxid == Self.moveCxid, type == .error else { return false }
        var reader = body
        return (try? reader.readInt()) == ZooKeeperError.sessionMoved.rawValue
    }
}
