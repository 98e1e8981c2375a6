package import AviaryWire

/// The result of a sync: before a time, the ensemble had nothing after a transaction.
package struct FeedConfirmation: Sendable {
    /// A sync in flight.
    struct Request: Sendable {
        let askedAt: Now
        /// The leader's clock when the sync arrived there, if the leader reports that.
        var leaderMilliseconds: Int64?
        /// What a leader's own sync waits for.
        var awaited: (zxid: Zxid, round: Int64)?
    }

    /// The cxid of a sync that asks for the leader's clock. It has no session.
    static let cxid: Int32 = 1
    static let intervalMilliseconds: Int64 = 250

    package let zxid: Zxid
    /// Since 1970. Transactions have the leader's time, so this is too, if possible.
    package let milliseconds: Int64
    /// In monotonic milliseconds.
    package let askedAt: Int64
}
