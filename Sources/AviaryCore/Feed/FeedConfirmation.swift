package import AviaryWire

/// The result of a sync: before a time, the ensemble had nothing after a transaction.
package struct FeedConfirmation: Sendable {
    package let zxid: Zxid
    /// Since 1970. Transactions have the leader's time, so this is too, if possible.
    package let milliseconds: Int64
    /// In monotonic milliseconds.
    package let askedAt: Int64
}
