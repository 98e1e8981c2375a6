import AviaryWire
import Testing

@testable import Zab

/// A voter without data among voters whose disks were lost or restored: server 1 of five.
struct SidesTests {
    private static func summary(epoch: Int64, nonce: UInt64) -> LogSummary {
        var lineage = Lineage()
        lineage.enter(epoch, nonce: nonce, after: .zero)
        return LogSummary(lineage: lineage, last: zxid(epoch, 4), committed: zxid(epoch, 4))
    }

    private let old = summary(epoch: 5, nonce: 55)
    private let new = summary(epoch: 900, nonce: 99)

    private func vote(
        for leader: Int64, _ summary: LogSummary, state: Notification.State = .looking
    ) -> Notification {
        Notification(
            state: state, leader: ServerID(leader), zxid: summary.last, electionEpoch: 1,
            peerEpoch: Int64(summary.last.epoch), configuration: nil, summary: summary)
    }

    private func empty() -> PeerBench {
        var recovered = QuorumPeer.Recovered(lastZxid: .zero)
        recovered.mayHaveLostData = true
        var bench = PeerBench(1, recovered: recovered) {
            $0.ensemble = EnsembleConfiguration(voters: (1...5).map { ServerID($0) })
        }
        bench.step(.started)
        return bench
    }

    private func votes(_ bench: borrowing PeerBench) -> Set<Int64> {
        Set(
            bench.effects.compactMap {
                if case .vote(let vote, _) = $0 { return vote.leader.rawValue }
                return nil
            })
    }

    @Test func `it helps the history that more of the others share`() {
        var bench = empty()
        bench.step(.vote(vote(for: 5, new), from: ServerID(5)))
        bench.step(.vote(vote(for: 2, old), from: ServerID(2)))
        bench.step(.vote(vote(for: 3, old), from: ServerID(3)))
        bench.step(.vote(vote(for: 3, old), from: ServerID(4)))
        #expect(votes(bench).contains(3) && !votes(bench).contains(5))
    }

    @Test func `it helps neither of two histories that equally many share`() {
        var bench = empty()
        for (server, summary) in [(2, old), (3, old), (4, new), (5, new)] as [(Int64, LogSummary)] {
            bench.step(.vote(vote(for: server, summary), from: ServerID(server)))
        }
        #expect(votes(bench) == [])
        let sides = [[2, 3], [4, 5]].map { $0.map { ServerID($0) } }
        #expect(
            bench.ordered.contains(.report(.torn(sides[0], sides[1])))
                || bench.ordered.contains(.report(.torn(sides[1], sides[0]))))
        _ = bench.pass(1000)
        #expect(votes(bench).isDisjoint(with: [2, 3, 4, 5]))
    }

    @Test func `it takes its vote back when the larger group falls apart`() {
        var bench = empty()
        for (server, summary) in [(2, old), (3, old), (4, old), (5, new)] as [(Int64, LogSummary)] {
            bench.step(.vote(vote(for: server, summary), from: ServerID(server)))
        }
        #expect(votes(bench).contains(4))
        bench.step(.vote(vote(for: 2, new), from: ServerID(2)))
        #expect(bench.ordered.contains { if case .report(.torn) = $0 { true } else { false } })
        #expect(votes(bench) == [1])
    }

    /// Server 2 has lost its lineage, so it fits both histories.
    @Test func `a voter that fits two histories does not make them one`() {
        var bench = empty()
        let unmarked = LogSummary(logEndingWith: zxid(5, 4), in: 5)
        let other = Self.summary(epoch: 5, nonce: 56)
        for (server, summary) in [(2, unmarked), (3, old), (4, other), (5, new)]
            as [(Int64, LogSummary)]
        {
            bench.step(.vote(vote(for: server, summary), from: ServerID(server)))
        }
        #expect(votes(bench) == [])
    }

    /// Server 5 has entered a later epoch with the help of an empty voter, and never served in it.
    @Test func `it backs no candidate that lacks what another voter knows to be committed`() {
        var bench = empty()
        var short = LogSummary(lineage: old.lineage, last: zxid(5, 2), committed: zxid(5, 2))
        short.lineage.enter(900, nonce: Lineage.Epoch.nonce(99, inDoubt: true), after: short.last)
        var later = vote(for: 5, short)
        later.peerEpoch = 900
        bench.step(.vote(later, from: ServerID(5)))
        for server in 2...4 as ClosedRange<Int64> {
            bench.step(.vote(vote(for: server, old), from: ServerID(server)))
        }
        #expect(votes(bench).contains(4) && !votes(bench).contains(5))
    }

    /// An operator has set the data of 5 aside, so now it belongs to the others.
    @Test func `it hears one again that gave its own history up`() {
        var bench = empty()
        bench.step(.vote(vote(for: 5, new), from: ServerID(5)))
        for server in 2...4 as ClosedRange<Int64> {
            bench.step(.vote(vote(for: server, old), from: ServerID(server)))
        }
        #expect(!votes(bench).contains(5))
        bench.step(.vote(vote(for: 5, old), from: ServerID(5)))
        #expect(votes(bench).contains(5))
    }

    /// Else it would stay in a round that those of the other history never come to.
    @Test func `it gives up its vote for one that comes back with another disk`() {
        var recovered = QuorumPeer.Recovered(lastZxid: old.last)
        recovered.currentEpoch = 5
        recovered.summary = old
        var bench = PeerBench(1, recovered: recovered) {
            $0.ensemble = EnsembleConfiguration(voters: (1...5).map { ServerID($0) })
        }
        bench.step(.started)
        bench.step(.vote(vote(for: 5, old), from: ServerID(5)))
        #expect(votes(bench) == [5])
        bench.step(.vote(vote(for: 5, new), from: ServerID(5)))
        #expect(votes(bench).contains(1))
    }

    @Test func `one whose vote is enough leads once its favourite turns out to be a stranger`() {
        var recovered = QuorumPeer.Recovered(lastZxid: old.last)
        recovered.currentEpoch = 5
        recovered.summary = old
        let voters = (1...3).map { ServerID($0) }
        var bench = PeerBench(1, recovered: recovered) {
            $0.ensemble = EnsembleConfiguration(
                voters: voters, groups: [.init(id: 1, servers: voters)],
                weights: [ServerID(1): 3])
        }
        bench.step(.started)
        var relayed = vote(for: 2, new)
        relayed.summary = LogSummary(last: .zero, committed: .zero)
        bench.step(.vote(relayed, from: ServerID(3)))
        bench.step(.vote(vote(for: 2, new), from: ServerID(2)))
        #expect(bench.pass(200).contains(.listen))
    }

    @Test func `one whose vote is enough waits for the others all the same`() {
        var recovered = QuorumPeer.Recovered(lastZxid: .zero)
        recovered.mayHaveLostData = true
        let voters = (1...3).map { ServerID($0) }
        var bench = PeerBench(1, recovered: recovered) {
            $0.ensemble = EnsembleConfiguration(
                voters: voters, groups: [.init(id: 1, servers: voters)],
                weights: [ServerID(1): 3])
        }
        bench.step(.started)
        #expect(bench.pass(200) == [])
        #expect(bench.peer.role == .looking)
        bench.step(.vote(vote(for: 3, old), from: ServerID(3)))
        #expect(
            bench.step(.vote(vote(for: 3, old), from: ServerID(2)))
                == [.connect(to: ServerID(3), LinkID(1))])
    }

    /// Else those without data could agree on an empty tree as soon as their leader is gone.
    @Test func `it waits for all again when the leader that had data is gone`() {
        var bench = empty()
        for server in 2...5 as ClosedRange<Int64> {
            bench.step(.vote(vote(for: 5, old), from: ServerID(server)))
        }
        #expect(bench.effects.contains(.connect(to: ServerID(5), LinkID(1))))
        bench.step(.leaderConnected(LinkID(1)))
        bench.step(.leaderLost(LinkID(1)))
        let zxids = bench.effects.compactMap {
            if case .vote(let vote, _) = $0 { return vote.zxid }
            return nil as Zxid?
        }
        #expect(!zxids.isEmpty && zxids.allSatisfy { $0 == .none })
    }

    /// The leader that they follow may be about to go, and then what it committed last is theirs alone.
    @Test func `it goes on waiting for voters that still have a leader`() {
        var bench = empty()
        for server in 2...5 as ClosedRange<Int64> {
            let state: Notification.State = server == 2 ? .following : .looking
            bench.step(.vote(vote(for: server, old, state: state), from: ServerID(server)))
        }
        #expect(votes(bench) == [])
        bench.step(.vote(vote(for: 5, old), from: ServerID(2)))
        #expect(votes(bench).contains(5))
    }

    /// They were cast before this server lost its disk.
    @Test func `votes for it with a log that it has not do not make it the leader`() {
        var bench = PeerBench(1)
        bench.step(.started)
        for server in [2, 3] as [Int64] {
            bench.step(.vote(vote(for: 1, old), from: ServerID(server)))
        }
        _ = bench.pass(200)
        #expect(bench.peer.role != .leading && !bench.ordered.contains(.listen))
    }
}
