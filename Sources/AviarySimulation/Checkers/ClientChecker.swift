import AviaryWire

/// Checks the responses of all clients together.
struct ClientChecker {
    private(set) var violation: Violation?
    /// The highest zxid of a write that was answered.
    private(set) var lastWritten = Zxid.zero
    /// Sessions for which a closeSession was proposed.
    private var ended: Set<SessionID> = []

    /// The shortest timeout that each session's client has asked for, in microseconds.
    private(set) var shortestTimeouts: [SessionID: Int64] = [:]

    mutating func granted(_ timeout: Int64, to session: SessionID) {
        shortestTimeouts[session] = timeout
    }

    mutating func asks(for timeout: Int64, resuming session: SessionID) {
        if timeout < shortestTimeouts[session] ?? 0 { shortestTimeouts[session] = timeout }
    }

    mutating func wrote(_ zxid: Zxid) { lastWritten = max(lastWritten, zxid) }

    mutating func ended(_ session: SessionID) { ended.insert(session) }

    /// Records that a server refused a session as expired.
    ///
    /// - Parameter isLive: whether the session's close is not yet committed.
    mutating func refused(_ session: SessionID, of client: String, isLive: Bool, at time: Int64) {
        guard violation == nil, session != .none, isLive || !ended.contains(session) else { return }
        let reason = ended.contains(session) ? "whose end is not decided" : "which nobody has ended"
        violation = Violation(
            invariant: .refusedOnlyIfEnded,
            detail: "\(client) is refused session \(session), \(reason)", time: time)
    }
}
