package import AviaryWire
import DequeModule
import NIOCore
import Zab

/// Keeps clients connected while their member has no leader. See
/// docs/decisions/0035-connections-outlast-leaders.md.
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
        /// Also true while the upgrade of a local session is not in the log.
        var isLocal: Bool

        func mayResume(
            _ connection: Connection, as role: QuorumPeer.Role, _ leaderHasExtensions: Bool,
            _ tree: borrowing DataTree
        ) -> Bool {
            if connection.dialect.hasExtensions, !leaderHasExtensions { return false }
            guard isLocal else { return tree.sessions[session] != nil }
            // No leader knows the owner of a local session, so none would refuse a write that is
            // still on its way through an observer's previous master.
            if case .observing = role { return connection.flow.waiting.isEmpty }
            return true
        }
    }

    private static let sessionsPerPacket = 10_000

    /// Some of these connections may have been closed since.
    private var held: [SessionID: Held] = [:]
    /// The last epoch in which all of them were served.
    private(set) var epoch: Int64 = 0
    /// When the next of them is closed, in monotonic milliseconds.
    private(set) var deadline = Int64.max
    /// When the last of them is closed.
    private(set) var lastDeadline: Int64 = 0
    private(set) var stage = Stage.waiting

    var isEmpty: Bool { held.isEmpty }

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
        after service: LastService?, _ sessions: borrowing SessionLifecycle,
        _ tree: borrowing DataTree,
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) {
        if all(in: connections).isEmpty { (held, epoch) = ([:], service?.epoch ?? 0) }
        stage = .waiting
        let time = context.now.monotonicMilliseconds
        for slot in connections.slotsInUse where !connections[slot].flow.isHeld {
            let (id, session) = (connections[slot].id, connections[slot].session)
            guard
                let end = service?.holdDeadline(
                    timeoutMilliseconds: connections[slot].timeoutMilliseconds), end > time,
                sessions[session]?.connection == id,
                Self.mayHold(connections[slot], at: time)
            else {
                connections.close(slot, .roleChanged, &context)
                continue
            }
            connections.queueOutbox(of: slot, &context)
            connections[slot].flow.buffers.endTurn()
            connections[slot].flow.heldUntil = end
            let isLocal = context.settings.localSessions && tree.sessions[session] == nil
            held[session] = Held(session: session, connection: id, isLocal: isLocal)
            (deadline, lastDeadline) = (min(deadline, end), max(lastDeadline, end))
            context.statistics.connectionsHeld += 1
        }
    }

    /// Resuming renews a session, so a client that has stopped pinging is not held.
    private static func mayHold(_ connection: Connection, at time: Int64) -> Bool {
        (connection.phase == .established || connection.phase == .ending)
            && connection.moveCount <= 1
            && !connection.flow.submitted.predatesLogin
            && time - connection.heardAt < Int64(connection.timeoutMilliseconds) * 2 / 3
    }

    /// Closes the connections whose clients need the remaining time to move.
    mutating func closeOverdue(_ connections: inout ConnectionTable, _ context: inout StepContext) {
        let time = context.now.monotonicMilliseconds
        guard deadline <= time else { return }
        deadline = .max
        for slot in all(in: connections).map(\.connection.slot) {
            let end = connections[slot].flow.heldUntil ?? time
            if end <= time {
                connections.close(slot, .roleChanged, &context)
            } else {
                deadline = min(deadline, end)
            }
        }
    }

    /// The messages with which a learner takes the sessions over to its new link.
    func reclaims(applied: Zxid, in connections: borrowing ConnectionTable) -> [LearnerMessage] {
        let sessions = all(in: connections).map {
            SessionTouch(
                $0.session, timeoutMilliseconds: connections[$0.connection.slot].timeoutMilliseconds
            )
        }
        return stride(from: 0, to: sessions.count, by: Self.sessionsPerPacket).map {
            .reclaim(Array(sessions[$0...].prefix(Self.sessionsPerPacket)), applied: applied)
        }
    }

    /// Notes that the upgrade of a local session has turned up in the log.
    mutating func upgrade(_ session: SessionID, in sessions: inout SessionLifecycle) {
        held[session]?.isLocal = false
        sessions.upgrade(session)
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

    /// A client may use that cxid too, so the error code decides.
    @inline(__always)
    func isMove(body: JuteReader) -> Bool {
        guard cxid == Self.moveCxid, type == .error else { return false }
        var reader = body
        return (try? reader.readInt()) == ZooKeeperError.sessionMoved.rawValue
    }
}
