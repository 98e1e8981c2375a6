/// The time that a new leader adds to a session's first timeout, because its client may still be on
/// the previous leader's side of a partition. All times are in milliseconds.
package struct ExpiryGrace: Hashable, Sendable {
    /// How long the previous leader and its learners may still answer clients.
    var overlap: Int64 = 0
    /// How long they may hold clients without a leader; 0 unless the previous leader fell silent.
    var searchLimit: Int64 = 0

    /// A client that is answered may wait two thirds of its timeout before it reconnects. One that
    /// is held may trust its session for a whole timeout after the hold.
    package func milliseconds(forTimeout timeout: Int32) -> Int64 {
        let hold = min(
            searchLimit, LastService.holdLimit(timeoutMilliseconds: timeout, asLeader: true))
        return max(overlap - Int64(timeout) / 3, hold)
    }
}
