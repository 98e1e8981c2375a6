package import AviaryWire

/// A member's election statistics since startup or the last reset. Times are in milliseconds.
package struct QuorumStatistics: Sendable {
    /// How many times this server entered LOOKING.
    package internal(set) var lookingCount = 0
    /// How often this server stopped serving, other than for a hand-over or a reconfiguration.
    package internal(set) var leaderLosses = 0
    /// The time from entering LOOKING until a leader is elected.
    package internal(set) var elections = Distribution()
    /// The time from the election until a follower, or an observer, serves.
    package internal(set) var followerSyncs = Distribution()
    package internal(set) var observerSyncs = Distribution()

    /// How often this server gave up leading because the voters wanted another leader.
    package internal(set) var unwantedLeaderships = 0

    package init() {}
}

/// How long learners take to acknowledge a proposal. One proposal per learner is timed at a time.
///
/// Deviation: Apache times every thousandth transaction, and so has no data at low write rates
/// (Leader.processAck, 3.9.5).
package struct AcknowledgementTimes: Sendable {
    package private(set) var learners: [(server: ServerID, milliseconds: Distribution)] = []

    mutating func add(_ milliseconds: Int64, of server: ServerID) {
        if let index = learners.firstIndex(where: { $0.server == server }) {
            learners[index].milliseconds.add(milliseconds)
        } else {
            var first = Distribution()
            first.add(milliseconds)
            learners.append((server, first))
        }
    }
}
