import AviaryWire

/// Draws session ids that a client cannot derive from those that it has seen.
///
/// Deviation: ZooKeeper counts from the clock (SessionTrackerImpl.initializeNextSessionId, 3.9.5).
/// Its password follows from the id, so a client can resume the session that was opened before its own.
struct SessionIDGenerator: Sendable {
    private let server: UInt8
    private let hasSecret: Bool
    private let key: SipHashKey
    private var drawCount: UInt64 = 0

    init(server: ServerID, hasSecret: Bool, key: SipHashKey) {
        self.server = UInt8(truncatingIfNeeded: server.rawValue)
        self.hasSecret = hasSecret
        self.key = key
    }

    /// A new id: never one that is in use, 0, or the owner value that marks containers.
    mutating func next(isInUse: (SessionID) -> Bool) -> SessionID {
        while true {
            drawCount += 1
            let id = SessionID(
                server: server, hasSecretMark: hasSecret, randomBits: key.hash(of: drawCount))
            if id != .none, !NodeOwner.session(id).isContainer, !isInUse(id) { return id }
        }
    }
}
