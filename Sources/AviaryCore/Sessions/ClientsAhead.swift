import AviaryWire

/// Distinguishes data loss from replication lag when a client has seen a later zxid than this
/// server.
struct ClientsAhead: Sendable {
    /// A lagging learner is expected to reach any zxid that a client has seen well within this
    /// time.
    private static let gracePeriodMilliseconds: Int64 = 5000

    /// The zxid that this learner is missing, and since when.
    private var lacked: (zxid: Zxid, since: Int64)?

    /// Whether to suspect data loss.
    ///
    /// - Parameters:
    ///   - seen: the client's last zxid, which is later than this server's `last`.
    ///   - time: monotonic milliseconds.
    mutating func isSuspicious(
        _ seen: Zxid, last: Zxid, isLearner: Bool, at time: Int64
    ) -> Bool {
        if !isLearner { return true }
        if let lacked, lacked.zxid > last, lacked.zxid <= seen {
            return time - lacked.since >= Self.gracePeriodMilliseconds
        }
        lacked = (seen, time)
        return false
    }
}
