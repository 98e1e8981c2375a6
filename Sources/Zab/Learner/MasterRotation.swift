import AviaryWire

/// The order in which an observer tries the voters as its master. A dead or frozen one costs a timeout, so
/// those that have just reported that they follow come first.
struct MasterRotation: Sendable {
    private let leader: ServerID
    private var peers: KnownPeers
    /// The leader takes no observers, but may have become a follower.
    private let voters: [ServerID]
    private(set) var current: ServerID

    init(_ voters: [ServerID], under leader: ServerID, _ peers: KnownPeers) {
        (self.voters, self.leader, self.peers, current) = (voters, leader, peers, leader)
    }

    /// The current master's latest summary.
    var summary: LogSummary? { peers.summaries[current] }

    /// Whether the current master is known to run Apache.
    var isLegacy: Bool { peers.isLegacy(current) }

    mutating func record(_ vote: Notification, from voter: ServerID) {
        if voters.contains(voter) { peers.record(vote, from: voter) }
    }

    /// Moves on to another candidate, if there is one. A master that has failed gets its turn again,
    /// because it may be the only one.
    ///
    /// - Parameter turn: rises with each attempt, and differs between observers.
    mutating func choose(turn: UInt64, includesSilent: Bool) {
        let heard = voters.filter {
            peers.votes[$0]?.state == .following && peers.votes[$0]?.leader == leader
        }
        let candidates = includesSilent || heard.isEmpty ? voters : heard

        // When the candidates change, the next turn can fall on the master that has just failed.
        let index = Int(turn % UInt64(candidates.count))
        let step = candidates[index] == current ? 1 : 0
        current = candidates[(index + step) % candidates.count]
    }
}
