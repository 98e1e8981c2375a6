import AviaryWire
import NIOCore
import Zab

/// Takes sessions from their handshake to their end, and attaches them to connections. The steps
/// that need the ensemble are left to the caller.
struct SessionLifecycle: ~Copyable, Sendable {
    /// The work limit for one slice of session expiries, measured in ephemeral nodes. It amounts to
    /// a few milliseconds.
    static let expirySliceWork = 2048

    /// A session's share of `expirySliceWork`.
    static func work(ofEnding id: SessionID, in tree: borrowing DataTree) -> Int {
        4 + (tree.ephemerals[id]?.count ?? 0)
    }

    /// How this server serves clients.
    enum Mode: Equatable {
        case leader(resumesAtOnce: Bool)
        case learner
        case readOnly
    }

    /// The step that a handshake still needs.
    enum Handshake {
        /// The client has been answered, or its connection closed.
        case finished
        case create(SessionID)
        /// The session is valid, but its move to this connection has to wait for a commit.
        case move(SessionID)
        /// The session is not known to be valid here, so the ensemble decides.
        case revalidate(SessionID)
    }

    let passwords: SessionPasswords
    /// Whether a client may have other members to try.
    private let isMember: Bool
    private var ids: SessionIDGenerator
    private(set) var tracker: SessionTracker
    private(set) var throttle: ConnectionThrottle
    private var closed = ClosedSessions()
    private var clientsAhead = ClientsAhead()
    /// The zxid of the last closeSession in a full slice of session expiries. The next slice waits
    /// until it is applied; otherwise a single commit could apply all slices at once.
    private var expiryBarrier = Zxid.zero
    /// Sessions that may not reconnect here for now; tests use this to cut a client off.
    var barred: Set<SessionID> = []

    init(
        _ settings: ServerSettings, _ passwords: SessionPasswords, isMember: Bool,
        idKey: SipHashKey, seed: UInt64, at now: Now
    ) {
        self.passwords = passwords
        self.isMember = isMember
        ids = SessionIDGenerator(
            server: settings.server, hasSecret: passwords.hasSecret, key: idKey)
        tracker = SessionTracker(tickMilliseconds: settings.tickTimeMilliseconds)
        throttle = ConnectionThrottle(settings.connectionThrottle, seed: seed, at: now)
    }

    @inline(__always)
    subscript(id: SessionID) -> SessionTracker.Session? { tracker[id] }

    /// Starts over in a new role.
    ///
    /// - Parameter grace: nil unless this server leads, and so takes over all sessions.
    mutating func restart(with timeouts: [SessionID: Int32], grace: ExpiryGrace?, at now: Now) {
        tracker.removeAll()
        guard let grace else { return }
        for (id, timeout) in timeouts.sorted(by: { $0.key < $1.key }) {
            tracker.inherit(id, timeoutMilliseconds: timeout, grace: grace, at: now)
        }
    }

    // MARK: Handshakes

    /// Handles a connection's first frame, which creates a session or resumes one.
    ///
    /// Source: ZooKeeperServer.processConnectRequest, 3.9.5. Unlike in Apache, the password is
    /// checked before the session's other connection is closed, so that nobody can disconnect
    /// another client.
    mutating func handshake(
        _ request: ConnectRequest, as mode: Mode, on slot: UInt32, reply: inout ByteBuffer,
        _ database: borrowing Database, _ connections: inout ConnectionTable,
        _ context: inout StepContext
    ) -> Handshake {
        var end = refusal(of: request, as: mode, last: database.tree.lastProcessedZxid, &context)
        let isGlobal = database.tree.sessions[request.session] != nil

        // Only its owner may use up the room that is kept for a session.
        let isOwner =
            request.session != .none && passwords.accepts(request.password, for: request.session)
        if end == nil, !connections[slot].isVisitor {
            end = connections.memoryRefusal(
                of: request.session,
                isAlive: isOwner && (isGlobal || tracker[request.session] != nil),
                database.watches.memory)
            if end != nil { context.statistics.sessionsRefusedForMemory += 1 }
        }
        if end == nil, request.session == .none {
            end = connections.tenants.refusal(
                ofNewSessionOn: &connections.slots[Int(slot)], database.access)
            if end != nil { context.statistics.connectionsRejected += 1 }
        }
        if let end {
            connections.close(slot, end, &context)
            return .finished
        }

        connections[slot].readOnlyByte = request.readOnly == nil ? nil : mode == .readOnly
        connections[slot].timeoutMilliseconds = min(
            max(request.timeoutMilliseconds, context.settings.minimumSessionTimeoutMilliseconds),
            context.settings.maximumSessionTimeoutMilliseconds)
        if request.session == .none {
            let global = database.tree.sessions
            let id = ids.next { [tracker] in global[$0] != nil || tracker[$0] != nil }
            return create(id, as: mode, on: slot, reply: &reply, &connections, &context)
        }
        connections[slot].tenancy.isResumed = true
        return reattach(
            request.session, isGlobal: isGlobal, isOwner: isOwner, as: mode, on: slot,
            reply: &reply, &connections, &context)
    }

    private mutating func refusal(
        of request: ConnectRequest, as mode: Mode, last: Zxid, _ context: inout StepContext
    ) -> ConnectionEnd? {
        context.statistics.connectionRequests += 1
        let new: ConnectionThrottle.Handshake = context.settings.localSessions ? .local : .global
        let isAdmitted = throttle.admits(request.session == .none ? new : .renewal, at: context.now)
        context.statistics.connectionTokenDeficit.add(Int64(throttle.deficit))
        guard isAdmitted else {
            context.statistics.connectionsRejected += 1
            return .throttled
        }
        if request.lastZxidSeen > last {
            let (seen, time) = (request.lastZxidSeen, context.now.monotonicMilliseconds)
            let isLost =
                mode != .readOnly
                && clientsAhead.isSuspicious(
                    seen, last: last, isLearner: mode == .learner, at: time)
            return .clientAhead(seen: seen, last: last, isLost: isLost)
        }
        return mode == .readOnly && request.readOnly != true ? .readOnly : nil
    }

    private mutating func create(
        _ id: SessionID, as mode: Mode, on slot: UInt32, reply: inout ByteBuffer,
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) -> Handshake {
        connections[slot].session = id
        connections[slot].phase = .establishing
        connections[slot].statistics.lastOperation = .createSession
        let isLocal = context.settings.localSessions || mode == .readOnly
        if isLocal || mode != .learner {
            tracker.add(
                id, timeoutMilliseconds: connections[slot].timeoutMilliseconds,
                owner: .connection(connections[slot].id), isLocal: isLocal, at: context.now)
        }
        guard isLocal else { return .create(id) }
        context.statistics.operations.add(.createSession)
        establish(on: slot, reply: &reply, &connections, &context)
        return .finished
    }

    /// - Parameter isOwner: the client has the session's password.
    private mutating func reattach(
        _ id: SessionID, isGlobal: Bool, isOwner: Bool, as mode: Mode, on slot: UInt32,
        reply: inout ByteBuffer,
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) -> Handshake {
        context.statistics.revalidations += 1
        let isKnown = tracker[id].map { !$0.isClosing } ?? false
        // Local sessions end when their server's role changes, so report such a session as expired:
        // its client can then open a new one.
        let wasLocal = context.settings.localSessions && !isGlobal
        if barred.contains(id) {
            connections.close(slot, .barred, &context)
        } else if mode == .readOnly && !isKnown && !wasLocal {
            // Only the leader knows whether a global session is still valid.
            connections.close(slot, .notServing, &context)
        } else if !isOwner, isGlobal, isMember, passwords.mayDifferAmongMembers(for: id) {
            // The only refusal in the protocol says "expired". Without it, the client tries the next
            // member. The leader must not be asked, because it would disconnect the session's owner.
            connections.close(slot, .wrongPassword(id), &context)
        } else if !isOwner {
            refuseSession(on: slot, .wrongPassword(id), reply: &reply, &connections, &context)
        } else if isKnown, mode == .leader(resumesAtOnce: false), tracker[id]?.isLocal == false {
            cutOff(id, .movedOn, &connections, &context)
            (connections[slot].session, connections[slot].phase) = (id, .establishing)
            tracker.attach(
                id, to: .connection(connections[slot].id),
                timeoutMilliseconds: connections[slot].timeoutMilliseconds, at: context.now)
            return .move(id)
        } else if isKnown && (mode != .learner || tracker[id]?.isLocal == true) {
            resume(id, on: slot, reply: &reply, &connections, &context)
        } else {
            connections[slot].session = id
            connections[slot].phase = .establishing
            return .revalidate(id)
        }
        return .finished
    }

    mutating func refuseSession(
        on slot: UInt32, _ end: ConnectionEnd, reply: inout ByteBuffer,
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) {
        connections[slot].session = .none
        writeConnectResponse(
            .refused(readOnly: connections[slot].readOnlyByte), to: &reply, &context)
        connections.close(slot, end, &context)
    }

    /// Attaches a session to this connection, and closes its previous one.
    mutating func resume(
        _ id: SessionID, on slot: UInt32, reply: inout ByteBuffer,
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) {
        let connection = connections[slot].id
        if let other = tracker[id]?.connection, other != connection, connections.contains(other) {
            connections.close(other.slot, .movedOn, &context)
        }
        let timeout = connections[slot].timeoutMilliseconds
        let owner = SessionTracker.Owner.connection(connection)
        if tracker[id] == nil {
            tracker.add(id, timeoutMilliseconds: timeout, owner: owner, at: context.now)
        } else {
            tracker.attach(id, to: owner, timeoutMilliseconds: timeout, at: context.now)
        }
        connections[slot].session = id
        establish(on: slot, reply: &reply, &connections, &context)
    }

    /// Completes a connection's handshake once its session has been created.
    mutating func sessionCreated(
        on slot: UInt32, reply: inout ByteBuffer, _ connections: inout ConnectionTable,
        _ context: inout StepContext
    ) {
        let id = connections[slot].session
        let timeout = connections[slot].timeoutMilliseconds
        if tracker[id] == nil {
            let owner = SessionTracker.Owner.connection(connections[slot].id)
            tracker.add(id, timeoutMilliseconds: timeout, owner: owner, at: context.now)
        }
        establish(on: slot, reply: &reply, &connections, &context)
    }

    private mutating func establish(
        on slot: UInt32, reply: inout ByteBuffer, _ connections: inout ConnectionTable,
        _ context: inout StepContext
    ) {
        let id = connections[slot].session
        connections[slot].phase = .established
        writeConnectResponse(
            ConnectResponse(
                timeoutMilliseconds: connections[slot].timeoutMilliseconds, session: id,
                password: passwords.password(of: id), readOnly: connections[slot].readOnlyByte),
            to: &reply,
            &context)
    }

    private mutating func writeConnectResponse(
        _ response: ConnectResponse, to reply: inout ByteBuffer, _ context: inout StepContext
    ) {
        let start = reply.beginFrame()
        response.write(to: &reply)
        reply.endFrame(start)
        context.statistics.packetsSent += 1
    }

    // MARK: Learners' sessions

    mutating func add(_ id: SessionID, timeoutMilliseconds: Int32, of link: LinkID, at now: Now) {
        tracker.add(id, timeoutMilliseconds: timeoutMilliseconds, owner: .learner(link), at: now)
    }

    /// Moves a session to a learner, and closes its connection here.
    ///
    /// - Returns: false if the session is over, or is local and so cannot move.
    mutating func move(
        _ id: SessionID, to link: LinkID, timeoutMilliseconds: Int32,
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) -> Bool {
        guard let session = tracker[id], !session.isClosing, !session.isLocal else { return false }
        cutOff(id, .movedOn, &connections, &context)
        tracker.attach(
            id, to: .learner(link), timeoutMilliseconds: timeoutMilliseconds, at: context.now)
        return true
    }

    /// The error for a request that a learner has forwarded; nil if its session may send it.
    mutating func refusal(of id: SessionID, over link: LinkID, _ context: inout StepContext)
        -> ZooKeeperError?
    {
        switch tracker.checkSession(id, owner: .learner(link)) {
        case .valid: return nil
        case .moved: return .sessionMoved
        case .closing: return .sessionExpired
        case .unknown:
            // The session may be local to the learner that forwarded the request.
            let isOwn = id.rawValue >> 56 & 0xff == context.settings.server.rawValue & 0xff
            return context.settings.localSessions && !isOwn && !closed.contains(id)
                ? nil : .sessionExpired
        }
    }

    // MARK: Held connections

    /// Gives held connections their sessions back after a `restart`.
    mutating func attach(
        _ list: [ConnectionHolder.Held], isLeading: Bool, _ connections: borrowing ConnectionTable,
        at now: Now
    ) {
        for held in list {
            let timeout = connections[held.connection.slot].timeoutMilliseconds
            let owner = SessionTracker.Owner.connection(held.connection)
            if isLeading, !held.isLocal {
                tracker.attach(held.session, to: owner, timeoutMilliseconds: timeout, at: now)
            } else {
                tracker.add(
                    held.session, timeoutMilliseconds: timeout, owner: owner, isLocal: held.isLocal,
                    at: now)
            }
        }
    }

    /// Gives a learner the sessions that it has held, except those with a move that it has yet to see.
    mutating func reclaim(_ list: [SessionTouch], for link: LinkID, applied: Zxid, at now: Now) {
        for held in list {
            guard let session = tracker[held.session], session.movedAt <= applied, !session.isLocal
            else { continue }
            tracker.noteReclaim(of: held.session, at: applied)
            tracker.attach(
                held.session, to: .learner(link), timeoutMilliseconds: held.timeoutMilliseconds,
                at: now)
        }
    }

    mutating func noteMove(of id: SessionID, at zxid: Zxid) { tracker.noteMove(of: id, at: zxid) }

    /// On a learner, closes the connection that a session has left. A connection is established only
    /// after its own move has been applied.
    func applyMove(
        of id: SessionID, resumedBy requester: ForwardedRequests.Requester?,
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) {
        cutOff(id, .movedOn, &connections, &context)
        if case .client(let new) = requester, connections.contains(new) {
            connections[new.slot].moveCount += 1
        }
    }

    // MARK: Live sessions

    mutating func touch(_ id: SessionID, at now: Now) { tracker.touch(id, at: now) }

    mutating func takeTouched() -> [SessionTouch] { tracker.takeTouched() }

    mutating func upgrade(_ id: SessionID) { tracker.upgrade(id) }

    mutating func detach(_ id: SessionID, from connection: ConnectionID) {
        tracker.detach(id, from: connection)
    }

    /// Closes a session's connection to this server.
    ///
    /// - Returns: whether the session had one.
    @discardableResult
    func cutOff(
        _ id: SessionID, _ end: ConnectionEnd, _ connections: inout ConnectionTable,
        _ context: inout StepContext
    ) -> Bool {
        guard let connection = tracker[id]?.connection, connections.contains(connection)
        else { return false }
        connections.close(connection.slot, end, &context)
        return true
    }

    /// Disconnects the clients whose sessions the leader may expire, because this learner's
    /// activity reports have not reached the leader for `lag` milliseconds. The threshold is two
    /// thirds of the session timeout, since a client may already have been idle for the other
    /// third.
    mutating func disconnectClients(
        outlastedBy lag: Int64, _ tree: borrowing DataTree, _ connections: inout ConnectionTable,
        _ context: inout StepContext
    ) {
        for slot in connections.slotsInUse where connections[slot].session != .none {
            let timeout = connections[slot].assuredTimeout(
                logged: tree.sessions[connections[slot].session])
            guard Int64(timeout) * 2 / 3 <= lag,
                tracker[connections[slot].session]?.isLocal != true
            else { continue }
            connections.close(slot, .leaderLagging(milliseconds: lag), &context)
        }
    }

    // MARK: Ending

    mutating func setExpiry(isPaused: Bool, at now: Now) {
        guard isPaused != tracker.isPaused else { return }
        if isPaused { tracker.pause() } else { tracker.resume(at: now) }
    }

    @inline(__always)
    func expiryDeadline(applied: Zxid, at now: Now) -> Int64 {
        guard tracker.hasOverdue else { return tracker.deadline ?? .max }
        return applied < expiryBarrier ? .max : now.monotonicMilliseconds + 1
    }

    /// The next slice of sessions that have timed out; nil until the previous slice is applied.
    mutating func takeExpired(in tree: borrowing DataTree, at now: Now) -> [SessionID]? {
        if tracker.hasOverdue, tree.lastProcessedZxid < expiryBarrier { return nil }
        var (slice, work) = ([SessionID](), 0)
        while work < Self.expirySliceWork, let id = tracker.popExpired(at: now) {
            work += Self.work(ofEnding: id, in: tree)
            slice.append(id)
        }
        return slice
    }

    mutating func delayNextSlice(until zxid: Zxid) {
        expiryBarrier = tracker.hasOverdue ? zxid : .zero
    }

    /// Rejects further requests from a session whose closeSession is being proposed.
    ///
    /// - Parameter lag: how far a learner may be behind, in milliseconds.
    mutating func beginClosing(_ id: SessionID, lag: Int64, _ context: inout StepContext) {
        tracker.markClosing(id)
        if context.settings.localSessions { closed.insert(id, retention: lag, at: context.now) }
    }

    mutating func end(
        _ id: SessionID, _ connections: inout ConnectionTable, _ context: inout StepContext
    ) {
        // The reply to a held client's own closeSession waits for the end of the hold.
        let isHeld = tracker[id]?.connection.map {
            connections.contains($0) && connections[$0.slot].flow.isHeld
                && connections[$0.slot].hasClosedSession
        }
        if isHeld != true { cutOff(id, .sessionOver, &connections, &context) }
        tracker.remove(id)
    }
}
