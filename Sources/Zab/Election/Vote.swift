package import AviaryWire

/// A candidate for leader, with its epoch and last zxid.
package struct Vote: Hashable, Sendable {
    package var leader: ServerID
    package var zxid: Zxid
    package var peerEpoch: Int64

    package init(leader: ServerID, zxid: Zxid, peerEpoch: Int64) {
        self.leader = leader
        self.zxid = zxid
        self.peerEpoch = peerEpoch
    }

    /// The initial vote of a server that cannot be elected. It ranks below every candidate.
    ///
    /// Source: FastLeaderElection.getInitId and its siblings, ZooKeeper 3.9.5.
    package static let nobody = Vote(
        leader: ServerID(.min), zxid: Zxid(.min), peerEpoch: .min)

    /// Source: FastLeaderElection.totalOrderPredicate, ZooKeeper 3.9.5.
    package func isBetter(than other: Vote, in verifier: QuorumVerifier) -> Bool {
        if verifier.weight(of: leader) == 0 { return false }
        return (peerEpoch, zxid, leader) > (other.peerEpoch, other.zxid, other.leader)
    }
}

/// A received vote, with its sender's round and state.
struct CastVote: Hashable, Sendable {
    var vote: Vote
    var electionEpoch: Int64
    var state: Notification.State
    var version: Int32

    /// Whether two votes match. If neither sender is LOOKING, round and zxid are ignored.
    ///
    /// Source: Vote.equals, ZooKeeper 3.9.5.
    func agrees(with other: CastVote) -> Bool {
        if state == .looking || other.state == .looking {
            return vote == other.vote && electionEpoch == other.electionEpoch
        }
        if (version > 0) != (other.version > 0) { return vote.leader == other.vote.leader }
        return vote.leader == other.vote.leader && vote.peerEpoch == other.vote.peerEpoch
    }
}

/// The last vote of each server, in the order of their ids.
struct VoteTally: Hashable, Sendable {
    private struct Entry: Hashable, Sendable {
        let server: ServerID
        var cast: CastVote
    }

    private var entries: [Entry] = []

    subscript(server: ServerID) -> CastVote? {
        entries.first { $0.server == server }?.cast
    }

    mutating func record(_ cast: CastVote, of server: ServerID) {
        let index = entries.firstIndex { $0.server >= server } ?? entries.count
        if index < entries.count, entries[index].server == server {
            entries[index].cast = cast
        } else {
            entries.insert(Entry(server: server, cast: cast), at: index)
        }
    }

    mutating func removeVote(of server: ServerID) { entries.removeAll { $0.server == server } }

    func servers(agreeingWith cast: CastVote) -> [ServerID] {
        entries.filter { cast.agrees(with: $0.cast) }.map(\.server)
    }
}

extension Vote {
    init(_ incoming: Notification) {
        self.init(leader: incoming.leader, zxid: incoming.zxid, peerEpoch: incoming.peerEpoch)
    }

    func isBehind(_ other: Vote) -> Bool { (peerEpoch, zxid) < (other.peerEpoch, other.zxid) }
}
