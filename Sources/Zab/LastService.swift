/// What a member knew about its clients' sessions when it stopped serving.
package struct LastService: Hashable, Sendable {
    package let epoch: Int64
    let wasLeader: Bool
    /// On a learner, when it sent the last echo that the leader returned. On a leader, when it
    /// began the last round that a quorum confirmed.
    let confirmedAt: Instant
    /// From this time on, connections are held only while the member synchronizes with a leader.
    package let searchDeadline: Int64

    /// The upper bound of a connection's hold; see "Timeouts" in Sources/Zab/protocol.md.
    ///
    /// A learner's leader may still be running, and an idle client may have renewed its session a
    /// third of the timeout earlier. A leader's successor restarts all timeouts. Either way, five
    /// twelfths of the timeout remain for the client to move.
    package func holdDeadline(timeoutMilliseconds timeout: Int32) -> Int64 {
        confirmedAt.milliseconds + Self.holdLimit(timeoutMilliseconds: timeout, asLeader: wasLeader)
    }

    static func holdLimit(timeoutMilliseconds timeout: Int32, asLeader: Bool) -> Int64 {
        Int64(timeout) * (asLeader ? 7 : 3) / 12
    }
}
