import AviaryWire

/// The order in which an observer tries the voters as its master. A dead or frozen one costs a timeout, so
/// those that have just reported that they follow come first.
struct MasterRotation: Sendable {
    private let leader: ServerID
    private var peers: KnownPeers
    /// Those that have not timed out. The leader takes no observers, but may have become a follower.
    private var voters: [ServerID]
    private(set) var current: ServerID

    init(_ voters: [ServerID], under leader: ServerID, _ peers: KnownPeers) {
        (self.voters, self.leader, self.peers, current) = (voters, leader, peers, leader)
    }

    /// Nil if the current master has never been heard from.
    var capabilities: PeerCapabilities? { peers.capabilities[current] }

    mutating func record(_ vote: Notification, from voter: ServerID) {
        if voters.contains(voter) { peers.record(vote, from: voter) }
    }

    /// - Parameter turn: rises with each attempt, and differs between observers.
    mutating func choose(turn: UInt64, includesSilent: Bool) {
        let heard = voters.filter {
            peers.votes[$0]?.state == .following && peers.votes[$0]?.leader == leader
        }
        let candidates = includesSilent || heard.isEmpty ? voters : heard
        current = candidates[Int(turn % UInt64(candidates.count))]
    }

    /// - Returns: whether another follower is left to try.
    mutating func dropCurrent() -> Bool {
        guard voters.contains(where: { $0 != leader && $0 != current }) else { return false }
        voters.removeAll { $0 == current }
        return true
    }
}
