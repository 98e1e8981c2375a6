import AviaryWire

/// Global sessions that this leader has closed recently. A lagging learner may still forward their
/// writes, which must not be mistaken for writes of a local session.
struct ClosedSessions {
    private var current: Set<SessionID> = []
    private var previous: Set<SessionID> = []
    private var nextRotation = Int64.min

    /// Remembers a session for at least `retention` milliseconds.
    mutating func insert(_ id: SessionID, retention: Int64, at now: Now) {
        if now.monotonicMilliseconds >= nextRotation {
            (previous, current) = (current, [])
            nextRotation = now.monotonicMilliseconds + retention
        }
        current.insert(id)
    }

    func contains(_ id: SessionID) -> Bool { current.contains(id) || previous.contains(id) }
}
