import AviaryWire

/// The order in which an observer tries the voters as its master. A dead or frozen one costs a timeout, so
/// those that have just reported that they follow come first.
struct MasterRotation: Sendable {
    private let leader: ServerID
    private var peers: KnownPeers
    /// The leader takes no observers, but may have become a follower.
    private let voters: [ServerID]
    /// Those that have timed out, and have not voted since.
    private var dropped: Set<ServerID> = []
    private(set) var current: ServerID

    init(_ voters: [ServerID], under leader: ServerID, _ peers: KnownPeers) {
        (self.voters, self.leader, self.peers, current) = (voters, leader, peers, leader)
    }

    private var remaining: [ServerID] { voters.filter { !dropped.contains($0) } }

    /// Nil if the current master has never been heard from.
    var capabilities: PeerCapabilities? { peers.capabilities[current] }

    mutating func record(_ vote: Notification, from voter: ServerID) {
        guard voters.contains(voter) else { return }
        peers.record(vote, from: voter)
        dropped.remove(voter)
    }

    /// - Parameter turn: rises with each attempt, and differs between observers.
    mutating func choose(turn: UInt64, includesSilent: Bool) {
        let heard = remaining.filter {
            peers.votes[$0]?.state == .following && peers.votes[$0]?.leader == leader
        }
        let candidates = includesSilent || heard.isEmpty ? remaining : heard
        current = candidates[Int(turn % UInt64(candidates.count))]
    }

    /// - Returns: whether another follower is left to try.
    mutating func dropCurrent() -> Bool {
        guard remaining.contains(where: { $0 != leader && $0 != current }) else { return false }
        dropped.insert(current)
        return true
    }
}
