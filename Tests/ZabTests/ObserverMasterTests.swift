import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import Zab

/// A follower to which observers come, in place of the leader.
@Suite(.unit)
struct ObserverMasterTests {
    private let leader = LinkID(1)
    private let observer = LinkID(20)

    /// Server 1, which follows server 3 in epoch 2 and has logged up to 1:2.
    private func following() -> PeerBench {
        var recovered = QuorumPeer.Recovered(lastZxid: zxid(1, 2))
        recovered.acceptedEpoch = 1
        recovered.currentEpoch = 1
        var bench = PeerBench(1, recovered: recovered) { $0.usesObserverMasters = true }
        bench.elect(3, with: 3, epoch: 2)
        bench.step(.leaderConnected(leader))
        _ = bench.fromLeader(.leaderInfo(zxid(2, 0), protocolVersion: 0x1_0000))
        bench.step(.epochsSaved)
        _ = bench.fromLeader(.diff(zxid(1, 2)))
        _ = bench.fromLeader(.newLeader(zxid(2, 0), configuration: PeerBench.configuration))
        bench.step(.epochsSaved)
        #expect(bench.fromLeader(.upToDate).contains(.listen))
        return bench
    }

    private func commit(_ zxid: Zxid, _ bench: inout PeerBench) -> [QuorumPeer.Effect] {
        _ = bench.fromLeader(.proposal(proposal(zxid)))
        bench.step(.persisted(zxid))
        return bench.fromLeader(.commit(zxid))
    }

    private func inform(_ zxid: Zxid) -> QuorumPeer.Effect {
        .sendToLearner(.inform(zxid, proposal(zxid).bytes), observer)
    }

    /// An observer that has logged up to a zxid comes, and accepts the epoch.
    private func meet(_ last: Zxid, _ bench: inout PeerBench) -> [QuorumPeer.Effect] {
        let invitation = bench.meet(9, link: observer.rawValue, isObserver: true)
        #expect(
            invitation == [
                .sendToLearner(.leaderInfo(zxid(2, 0), protocolVersion: 0x1_0000), observer)
            ])
        return bench.fromLearner(.ackEpoch(lastZxid: last, currentEpoch: 1), link: 20)
    }

    private let newLeader = LeaderMessage.newLeader(
        zxid(2, 0), configuration: PeerBench.configuration)

    @Test func `an observer master sends the missing transactions, then each new commit`() {
        var bench = following()
        _ = commit(zxid(2, 1), &bench)
        let missing = proposal(zxid(2, 1))
        #expect(
            meet(zxid(2, 0), &bench) == [
                .sendToLearner(.diff(zxid(2, 1)), observer),
                .sendToLearner(.proposal(missing), observer),
                .sendToLearner(.commit(missing.zxid), observer),
                .sendToLearner(newLeader, observer),
            ])
        // Before the observer says that it has all of that.
        #expect(commit(zxid(2, 2), &bench).first == inform(zxid(2, 2)))
        #expect(
            bench.fromLearner(.ack(zxid(2, 0)), link: 20) == [.sendToLearner(.upToDate, observer)])
        _ = bench.fromLeader(.proposal(proposal(zxid(2, 3))))
        bench.step(.persisted(zxid(2, 3)))
        #expect(!bench.effects.contains(inform(zxid(2, 3))), "it is not decided yet")
        #expect(bench.fromLeader(.commit(zxid(2, 3))).first == inform(zxid(2, 3)))
    }

    @Test func `an observer ahead of its master waits for the master to catch up`() {
        var bench = following()
        #expect(meet(zxid(2, 2), &bench) == [])
        _ = commit(zxid(2, 1), &bench)
        #expect(!bench.effects.contains(.sendToLearner(newLeader, observer)))
        let effects = commit(zxid(2, 2), &bench)
        #expect(
            effects.suffix(2) == [
                .sendToLearner(.diff(zxid(2, 2)), observer), .sendToLearner(newLeader, observer),
            ])
    }

    @Test func `a master serves only observers, and drops them when it loses its leader`() {
        var bench = following()
        #expect(bench.meet(2, link: 21) == [.disconnectLearner(LinkID(21))])
        _ = meet(zxid(1, 2), &bench)
        #expect(bench.step(.leaderLost(leader)).contains(.disconnectLearners))
    }

    @Test func `a master passes an observer's requests to the core, and pings the observer`() {
        var bench = following()
        _ = meet(zxid(1, 2), &bench)
        _ = bench.fromLearner(.ack(zxid(2, 0)), link: 20)
        let request = LearnerMessage.revalidate(SessionID(7), timeoutMilliseconds: 100)
        #expect(
            bench.fromLearner(request, link: 20) == [
                .receivedFromLearner(request, ServerID(9), observer)
            ])
        #expect(bench.pass(50).contains(.sendToLearner(.ping(zxid(2, 0)), observer)))
    }
}
