import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import Zab

/// What servers of Apache say beside what the protocol needs, each in some releases.
@Suite(.unit)
struct ApacheHabitsTests {
    private let link = LinkID(1)

    /// Server 1 with a log up to 1:2, accepted by leader 3 in epoch 2.
    private func accepted() -> PeerBench {
        var recovered = QuorumPeer.Recovered(lastZxid: zxid(1, 2))
        recovered.acceptedEpoch = 1
        recovered.currentEpoch = 1
        var bench = PeerBench(1, recovered: recovered)
        bench.elect(3, with: 3)
        bench.step(.leaderConnected(link))
        _ = bench.fromLeader(.leaderInfo(zxid(2, 0), protocolVersion: 0x1_0000))
        bench.step(.epochsSaved)
        return bench
    }

    /// Source: the comment at the end of Learner.syncWithLeader, ZooKeeper 3.9.5.
    @Test func `a learner skips proposals that its snapshot already contains`() {
        var bench = accepted()
        _ = bench.fromLeader(.snap(zxid(2, 5)))
        bench.step(.snapshotReceived(zxid(2, 5), link))
        bench.step(.snapshotInstalled(zxid(2, 5)))
        for counter in 4...5 as ClosedRange<Int64> {
            #expect(bench.fromLeader(.proposal(proposal(zxid(2, counter)))) == [])
        }
        let next = proposal(zxid(2, 6))
        #expect(bench.fromLeader(.proposal(next)) == [.append(next)])
        #expect(bench.fromLeader(.commit(zxid(2, 4), count: 3)) == [])
        #expect(bench.peer.lastStepDownReason == nil)
    }

    @Test func `after a gap in its history a learner asks for a snapshot`() {
        var bench = accepted()
        _ = bench.fromLeader(.diff(zxid(1, 5)))
        #expect(
            bench.fromLeader(.proposal(proposal(zxid(1, 4))))
                == [.disconnectLeader(link), .connect(to: ServerID(3), LinkID(2))])
    }

    /// The leader ends a link over which none of them is acknowledged.
    @Test func `a proposal after NEWLEADER is acknowledged even if it is already committed`() {
        var bench = accepted()
        _ = bench.fromLeader(.diff(zxid(1, 2)))
        _ = bench.fromLeader(.newLeader(zxid(2, 0), configuration: PeerBench.configuration))
        _ = bench.fromLeader(.proposal(proposal(zxid(2, 1))))
        _ = bench.fromLeader(.commit(zxid(2, 1)))
        bench.step(.epochsSaved)
        bench.step(.persisted(zxid(2, 1)))
        #expect(
            bench.fromLeader(.upToDate).prefix(2) == [
                .sendToLeader(.ack(zxid(2, 0)), link), .sendToLeader(.ack(zxid(2, 1)), link),
            ])
    }

    /// The leader sends a commit before it applies it, and compares a returning learner with its tree.
    @Test func `a truncation of what the same leader committed is refused, and retried six times`()
    {
        var bench = accepted()
        _ = bench.fromLeader(.diff(zxid(1, 2)))
        _ = bench.fromLeader(.newLeader(zxid(2, 0), configuration: PeerBench.configuration))
        bench.step(.epochsSaved)
        _ = bench.fromLeader(.upToDate)
        for counter in 1...2 as ClosedRange<Int64> {
            _ = bench.fromLeader(.proposal(proposal(zxid(2, counter))))
            bench.step(.persisted(zxid(2, counter)))
            _ = bench.fromLeader(.commit(zxid(2, counter)))
        }
        #expect(bench.peer.role == .following(ServerID(3)))
        bench.step(.leaderLost(link))
        for attempt in 1...7 as ClosedRange<UInt64> {
            for (voter, state) in [(2, Notification.State.following), (3, .leading)] {
                let vote = Notification(
                    state: state, leader: ServerID(3), zxid: zxid(1, 2), electionEpoch: 1,
                    peerEpoch: 2, configuration: nil)
                bench.step(.vote(vote, from: ServerID(Int64(voter))))
            }
            _ = bench.pass(250)
            let next = attempt + 1
            bench.step(.leaderConnected(LinkID(next)))
            _ = bench.fromLeader(.leaderInfo(zxid(2, 0), protocolVersion: 0x1_0000), link: next)
            #expect(
                bench.fromLeader(.trunc(zxid(2, 1)), link: next) == [
                    .disconnectLeader(LinkID(next))
                ])
            let refusal = QuorumPeer.Conflict(
                other: ServerID(3), committed: zxid(2, 2), theirs: zxid(2, 1))
            #expect(
                bench.peer.lastStepDownReason
                    == (attempt < 7 ? .leaderLost : .committedMissing(refusal)))
        }
    }

    /// 3.8.0 to 3.8.4, 3.9.0 and 3.9.1 do it before they serve, 3.8.5 and 3.9.2 after it.
    @Test func `a learner may acknowledge each transaction of its history`() {
        var recovered = QuorumPeer.Recovered(lastZxid: zxid(1, 2))
        recovered.acceptedEpoch = 1
        recovered.currentEpoch = 1
        recovered.proposals = [proposal(zxid(1, 1)), proposal(zxid(1, 2))]
        var bench = PeerBench(3, recovered: recovered)
        bench.step(.started)
        bench.step(.vote(vote(for: 3), from: ServerID(1)))
        bench.time += 200
        bench.step(.deadlinePassed)
        _ = bench.meet(1, link: 10)
        bench.step(.epochsSaved)
        _ = bench.fromLearner(.ackEpoch(lastZxid: .zero, currentEpoch: 0), link: 10)
        bench.step(.epochsSaved)
        bench.step(.logRead(nil, LinkID(10)))
        #expect(bench.fromLearner(.ack(zxid(1, 1)), link: 10) == [])
        bench.step(.learnerDrained(LinkID(10)))
        #expect(bench.fromLearner(.ack(zxid(2, 0)), link: 10).contains(.changed(.leading)))
        #expect(bench.fromLearner(.ack(zxid(1, 2)), link: 10) == [])
        #expect(bench.peer.role == .leading)
    }

    private func vote(for leader: Int64) -> Notification {
        Notification(
            state: .looking, leader: ServerID(leader), zxid: zxid(1, 2), electionEpoch: 1,
            peerEpoch: 1, configuration: nil)
    }

    /// With `reconfigEnabled` the first leader of Apache's gives the configuration a version.
    @Test func `a newer configuration version is adopted only if its members are the same`()
        throws
    {
        let own: ByteString = "server.1=a:1:2:participant\nserver.3=b:1:2:participant\nversion=0"
        let ensemble = try EnsembleConfiguration(received: own)
        var bench = PeerBench(1) { $0.ensemble = ensemble }
        bench.step(.started)
        let newer: ByteString =
            "server.1=0.0.0.0:1:2:participant;0.0.0.0:2181\nserver.3=b:1:2:participant\nversion=100000000"
        let other: ByteString = "server.1=a:1:2:participant\nversion=200000000"
        for text in [newer, other] {
            var heard = vote(for: 3)
            heard.configuration = text
            bench.step(.vote(heard, from: ServerID(3)))
            let isTaken = bench.effects.contains {
                if case .configured(let membership) = $0 {
                    membership.committed.text == text
                } else {
                    false
                }
            }
            #expect(isTaken == (text == newer))
        }
    }
}
