import AviaryWire
import DequeModule
import Zab

/// Tracks live sessions, their deadlines and their owners.
///
/// A leader tracks all sessions and their owners. A learner tracks the sessions of its own
/// connections, expires no global session, and reports the active sessions to its leader.
///
/// Deadlines are rounded up to ticks. A touch only stores the new deadline; a session changes
/// bucket when its current bucket is due, so a touch costs a look-up and a store.
/// Source: SessionTrackerImpl and ExpiryQueue, ZooKeeper 3.9.5.
struct SessionTracker: Sendable {
    struct Session: Sendable {
        var timeoutMilliseconds: Int32
        var expiresAt: Int64
        /// The expiry bucket that holds the session.
        fileprivate var filedAt: Int64
        /// A closeSession is in flight.
        var isClosing = false
        /// The session's connection to this server has closed. Requests from an earlier connection
        /// may still be in flight.
        var isDetached = false
        /// The owner, which alone may send requests for the session; if nil, the first sender
        /// claims it.
        var owner: Owner?
        /// The zxid of the last move that this leader has logged, or of the last reclaim. An earlier
        /// reclaim is stale.
        fileprivate(set) var movedAt = Zxid.zero
        /// The link that the session's connection used until it was reclaimed.
        fileprivate(set) var formerLink: LinkID?
        /// Only this server knows the session; see `ServerSettings.localSessions`.
        fileprivate(set) var isLocal = false
        /// Whether the session has been active since the last `takeTouched`.
        fileprivate var isTouched = true
        /// Whether the session is in `changed`.
        fileprivate var isListed = false

        var connection: ConnectionID? {
            if case .connection(let id) = owner { return id }
            return nil
        }
    }

    /// Where a session's client is connected: here, or at a learner.
    enum Owner: Hashable, Sendable {
        case connection(ConnectionID)
        case learner(LinkID)
    }

    private let tickMilliseconds: Int64
    private(set) var sessions: [SessionID: Session] = [:]
    private var ticks: [Int64: [SessionID]] = [:]
    private var nextTick: Int64?
    /// Sessions that had timed out when their bucket was due, and that `popExpired` has yet to return.
    private var overdue: Deque<SessionID> = []
    /// The global sessions that were touched or lost their owner since the last `takeTouched`. Nil until
    /// that is first called, which only a learner does.
    private var changed: [SessionID]?
    private(set) var localCount = 0
    /// Expiry is suspended.
    private(set) var isPaused = false

    init(tickMilliseconds: Int64) {
        self.tickMilliseconds = tickMilliseconds
    }

    var count: Int { sessions.count }

    subscript(id: SessionID) -> Session? { sessions[id] }

    mutating func add(
        _ id: SessionID, timeoutMilliseconds: Int32, owner: Owner?, isLocal: Bool = false,
        at now: Now
    ) {
        let expiresAt = deadline(timeoutMilliseconds, now)
        if sessions[id]?.isLocal == true { localCount -= 1 }
        if isLocal { localCount += 1 }
        sessions[id] = Session(
            timeoutMilliseconds: timeoutMilliseconds, expiresAt: expiresAt, filedAt: expiresAt,
            owner: owner, isLocal: isLocal)
        list(id)
        file(id, at: expiresAt)
    }

    /// Takes over a session from the previous leader.
    mutating func inherit(
        _ id: SessionID, timeoutMilliseconds: Int32, grace: ExpiryGrace, at now: Now
    ) {
        let start = Now(
            monotonicMilliseconds: now.monotonicMilliseconds
                + grace.milliseconds(forTimeout: timeoutMilliseconds),
            wallMilliseconds: now.wallMilliseconds)
        add(id, timeoutMilliseconds: timeoutMilliseconds, owner: nil, at: start)
    }

    mutating func remove(_ id: SessionID) {
        if sessions.removeValue(forKey: id)?.isLocal == true { localCount -= 1 }
        sessions.releaseSpareCapacity()
    }

    mutating func touch(_ id: SessionID, at now: Now) {
        // Look the session up only once: the look-up is most of the cost.
        guard let place = sessions.index(forKey: id) else { return }
        let expiresAt = deadline(sessions.values[place].timeoutMilliseconds, now)
        sessions.values[place].expiresAt = expiresAt
        if !exchange(&sessions.values[place].isTouched, with: true) { list(id) }
    }

    private mutating func list(_ id: SessionID) {
        guard changed != nil, let place = sessions.index(forKey: id),
            !sessions.values[place].isLocal, !exchange(&sessions.values[place].isListed, with: true)
        else { return }
        changed?.append(id)
    }

    /// Makes a local session global.
    mutating func upgrade(_ id: SessionID) {
        if sessions[id]?.isLocal == true { localCount -= 1 }
        sessions[id]?.isLocal = false
        list(id)
    }

    mutating func noteMove(of id: SessionID, at zxid: Zxid) {
        sessions[id]?.movedAt = zxid
        sessions[id]?.formerLink = nil
    }

    /// Call before the session is attached to its new link.
    mutating func noteReclaim(of id: SessionID, at applied: Zxid) {
        sessions[id]?.movedAt = applied
        if case .learner(let link) = sessions[id]?.owner { sessions[id]?.formerLink = link }
    }

    mutating func markClosing(_ id: SessionID) { sessions[id]?.isClosing = true }

    /// Gives the session a new owner and a renegotiated timeout.
    mutating func attach(
        _ id: SessionID, to owner: Owner, timeoutMilliseconds: Int32, at now: Now
    ) {
        guard var session = sessions[id] else { return }
        session.owner = owner
        session.isTouched = true
        session.timeoutMilliseconds = timeoutMilliseconds
        session.expiresAt = deadline(timeoutMilliseconds, now)
        if session.expiresAt < session.filedAt {
            session.filedAt = session.expiresAt
            file(id, at: session.expiresAt)
        }
        sessions[id] = session
        list(id)
    }

    mutating func detach(_ id: SessionID, from connection: ConnectionID) {
        guard sessions[id]?.connection == connection else { return }
        sessions[id]?.owner = nil
        sessions[id]?.isDetached = true
        list(id)
    }

    /// The result of checking a session and its owner.
    enum CheckResult {
        case unknown
        case closing
        /// The session has another owner, or was detached.
        case moved
        case valid
    }

    /// Checks a session and its owner. `owner` claims a session that has not had an owner yet.
    ///
    /// Source: SessionTrackerImpl.checkSession, ZooKeeper 3.9.5.
    mutating func checkSession(_ id: SessionID, owner: Owner) -> CheckResult {
        guard let place = sessions.index(forKey: id) else { return .unknown }
        if sessions.values[place].isClosing { return .closing }
        guard let current = sessions.values[place].owner else {
            if sessions.values[place].isDetached { return .moved }
            sessions.values[place].owner = owner
            return .valid
        }
        return current == owner ? .valid : .moved
    }

    /// For a learner: the sessions that were active since the last call, sorted. Drops sessions
    /// that no longer have an owner here. O(changed sessions).
    mutating func takeTouched() -> [SessionTouch] {
        var touched: [SessionTouch] = []
        for id in exchange(&changed, with: []) ?? Array(sessions.keys) {
            guard let place = sessions.index(forKey: id), !sessions.values[place].isLocal else {
                continue
            }
            let session = sessions.values[place]
            if session.isTouched {
                touched.append(
                    SessionTouch(id, timeoutMilliseconds: session.timeoutMilliseconds))
            }
            if session.owner == nil {
                sessions.remove(at: place)
            } else {
                sessions.values[place].isTouched = false
                sessions.values[place].isListed = false
            }
        }
        return touched.sorted { $0.session < $1.session }
    }

    mutating func removeAll() {
        sessions = [:]
        ticks = [:]
        changed = nil
        overdue = []
        localCount = 0
        nextTick = nil
        isPaused = false
    }

    /// Suspends expiry until `resume`. While commits are stalled, the server may stop reading from
    /// connections with pending writes, and so miss the pings of live clients.
    mutating func pause() { isPaused = true }

    /// Restarts every session's timeout. O(sessions).
    mutating func resume(at now: Now) {
        isPaused = false
        for id in Array(sessions.keys) { touch(id, at: now) }
    }

    /// When `popExpired` must next be called.
    var deadline: Int64? { isPaused ? nil : nextTick }

    var hasOverdue: Bool { !isPaused && !overdue.isEmpty }

    /// The next session that has timed out. It stays tracked until it is removed.
    mutating func popExpired(at now: Now) -> SessionID? {
        if isPaused { return nil }
        overdue += timedOut(at: now)
        while let id = overdue.popFirst() {
            guard let session = sessions[id], !session.isClosing else { continue }
            if session.expiresAt <= now.monotonicMilliseconds { return id }
            // The session's client renewed it while earlier sessions were expiring.
            sessions[id]?.filedAt = session.expiresAt
            file(id, at: session.expiresAt)
        }
        overdue = []
        return nil
    }

    /// Empties the buckets that are due, and returns the sessions that have timed out, sorted.
    private mutating func timedOut(at now: Now) -> [SessionID] {
        var result: [SessionID] = []
        while let tick = nextTick, tick <= now.monotonicMilliseconds {
            for id in ticks.removeValue(forKey: tick) ?? [] {
                guard let session = sessions[id], session.filedAt == tick else { continue }
                if session.expiresAt > now.monotonicMilliseconds {
                    sessions[id]?.filedAt = session.expiresAt
                    file(id, at: session.expiresAt)
                } else if !session.isClosing {
                    result.append(id)
                }
            }
            nextTick = ticks.isEmpty ? nil : tick + tickMilliseconds
        }
        return result.sorted()
    }

    /// The sessions grouped by expiry tick, in time order.
    var dueTimes: [(at: Int64, sessions: [SessionID])] {
        Dictionary(grouping: sessions.keys, by: { sessions[$0]?.expiresAt ?? 0 })
            .map { (at: $0.key, sessions: $0.value.sorted()) }
            .sorted { $0.at < $1.at }
    }

    private func deadline(_ timeoutMilliseconds: Int32, _ now: Now) -> Int64 {
        let due = now.monotonicMilliseconds + Int64(timeoutMilliseconds)
        return (due / tickMilliseconds + 1) * tickMilliseconds
    }

    private mutating func file(_ id: SessionID, at tick: Int64) {
        ticks[tick, default: []].append(id)
        nextTick = min(nextTick ?? tick, tick)
    }
}
