import AviaryWire

/// A member's repeated sync on behalf of its continuous backups.
struct FeedSync: Sendable {
    /// The cxid of a sync that asks for the leader's clock. It has no session.
    static let cxid: Int32 = 1
    private static let intervalMilliseconds: Int64 = 250

    private(set) var confirmation: FeedConfirmation?
    /// Nil unless a sync is in flight.
    private var askedAt: Now?
    private var leaderMilliseconds: Int64?
    /// What a leader's own sync waits for.
    var awaited: (zxid: Zxid, round: Int64)?

    /// - Returns: false if no sync is due.
    mutating func begin(at now: Now) -> Bool {
        let due = confirmation.map { $0.askedAt + Self.intervalMilliseconds } ?? .min
        guard askedAt == nil, due <= now.monotonicMilliseconds else { return false }
        (askedAt, leaderMilliseconds) = (now, nil)
        return true
    }

    /// Only the first reading counts; a later one answers an observer's sync.
    mutating func note(leaderClock milliseconds: Int64) {
        leaderMilliseconds = leaderMilliseconds ?? milliseconds
    }

    mutating func complete(at zxid: Zxid) {
        guard let askedAt = askedAt.take() else { return }
        confirmation = FeedConfirmation(
            zxid: zxid, milliseconds: leaderMilliseconds ?? askedAt.wallMilliseconds,
            askedAt: askedAt.monotonicMilliseconds)
    }

    mutating func completeOnLeader(at zxid: Zxid, confirmedRound: Int64) {
        if let awaited, zxid >= awaited.zxid, confirmedRound >= awaited.round { complete(at: zxid) }
    }
}
