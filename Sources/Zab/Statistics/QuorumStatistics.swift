package import AviaryWire

/// What monitoring asks of a member's elections, since the start or the last reset. Times are in
/// milliseconds.
package struct QuorumStatistics: Sendable {
    /// How often this server went looking for a leader.
    package internal(set) var lookingCount = 0
    /// From there to a leader that is elected.
    package internal(set) var elections = Distribution()
    /// From the election to a follower, or observer, that serves.
    package internal(set) var followerSyncs = Distribution()
    package internal(set) var observerSyncs = Distribution()

    /// How often this server led, or was about to, and the voters wished for another.
    package internal(set) var unwantedLeaderships = 0

    package init() {}
}

/// How long learners take to acknowledge a proposal: of each, one proposal is timed at a time.
///
/// Deviation: Apache times every thousandth transaction, and has nothing to show where there are few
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
