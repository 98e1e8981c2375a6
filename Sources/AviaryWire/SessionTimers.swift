package import NIOCore

/// The timers that a client derives from its session timeout, and from the servers' time for an election.
///
/// Within one `lease`, a holder waits for the `confirmationInterval`, asks, bears with a silent server
/// for its `patience`, and must still have time to confirm on another.
package struct SessionTimers: Hashable, Sendable {
    /// The servers' default `leaderTimeout`.
    package static let leaderTimeoutMilliseconds: Int64 = 1500
    /// From a leader's freezing until its followers serve again.
    private static let election = TimeAmount.milliseconds(leaderTimeoutMilliseconds * 3 / 2)

    /// How long a confirmation lets a holder go on. The ensemble ends the session no sooner than a
    /// quarter of the timeout later, whatever the other timers are.
    package let lease: TimeAmount
    package let confirmationInterval: TimeAmount
    /// How long a holder stays at a server that does not answer a confirmation.
    package let patience: TimeAmount
    /// The delay that a session's own traffic may add to a confirmation.
    package let queueingDelay: TimeAmount
    /// A lock is not granted on an older confirmation, which would leave no time to renew it.
    package let maximumGrantAge: TimeAmount
    package let pingInterval: TimeAmount
    /// The silence after which any session leaves its server.
    package let readLimit: TimeAmount
    /// How long after losing its connection a client takes its session for expired. The extra third
    /// allows for the ensemble rounding its own deadline up to a whole tick.
    package let expiry: TimeAmount

    package init(timeout: TimeAmount) {
        func part(_ divisor: Int64) -> TimeAmount { .nanoseconds(timeout.nanoseconds / divisor) }
        lease = part(2)
        queueingDelay = part(8)
        // A session that is too short to sit out an election leaves a frozen server in time instead.
        patience = Self.election <= part(4) ? max(Self.election, queueingDelay) : queueingDelay
        confirmationInterval = max(part(10), part(6) - (patience - queueingDelay))
        maximumGrantAge = part(3)
        pingInterval = part(3)
        readLimit = pingInterval * 2
        expiry = pingInterval * 4
    }
}
