import AviaryWire

/// Tells data that was lost from a server that lags, by clients that have seen later transactions than
/// the server has.
struct ClientsAhead: Sendable {
    /// A learner has what its clients have seen elsewhere long before.
    private static let patienceMilliseconds: Int64 = 5000

    /// What a learner lacked, and since when.
    private var lacked: (zxid: Zxid, since: Int64)?

    /// Whether it is time to think of lost data.
    ///
    /// - Parameters:
    ///   - seen: by a client, and later than `last`, which this server has.
    ///   - time: monotonic milliseconds.
    mutating func isSuspicious(
        _ seen: Zxid, last: Zxid, isLearner: Bool, at time: Int64
    ) -> Bool {
        if !isLearner { return true }
        if let lacked, lacked.zxid > last, lacked.zxid <= seen {
            return time - lacked.since >= Self.patienceMilliseconds
        }
        lacked = (seen, time)
        return false
    }
}

extension ServerCore {
    /// Why a client is turned away that has seen a later transaction than this server has. It will never
    /// be served again if there is no such transaction any more, and only the operator can help.
    mutating func clientAhead(_ seen: Zxid) -> ConnectionEnd {
        let last = tree.lastProcessedZxid
        let time = now.monotonicMilliseconds
        let isLost =
            !isReadOnly
            && clientsAhead.isSuspicious(seen, last: last, isLearner: isLearner, at: time)
        return .clientAhead(seen: seen, last: last, isLost: isLost)
    }
}
