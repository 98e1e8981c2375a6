import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import Zab

/// Members that come and go while an ensemble runs: at its leader, and at those that follow.
@Suite(.unit)
struct ReconfigurationTests {
    private static let four = [1, 2, 3, 4].map { ServerID($0) }

    /// The transaction that makes these the members.
    private func change(_ zxid: Zxid, to voters: [Int64], observers: [Int64] = []) -> Proposal {
        let next = EnsembleConfiguration(
            voters: voters.map { ServerID($0) }, observers: observers.map { ServerID($0) },
            version: zxid)
        let header = TxnHeader(session: SessionID(1), cxid: 1, zxid: zxid, time: 0, type: .reconfig)
        let txn = Txn.setData(path: "/zookeeper/config", data: next.text.bytes, version: -1)
        return Proposal(zxid: zxid, bytes: LogEntry(header: header, txn: txn, digest: nil).encoded)
    }

    private func proposal(_ zxid: Zxid) -> Proposal {
        Proposal(zxid: zxid, bytes: ByteBuffer(integer: zxid.rawValue))
    }

    // MARK: A catch-up

    /// Server 1, which has 5:7, and gets a DIFF from the leader of epoch 6.
    private func catchingUp(withProposed stale: Zxid? = nil) -> PeerBench {
        var bench = PeerBench(1, with: .complete()) {
            $0.mayReconfigure = true
            $0.proposedEnsemble = stale.map { .init(voters: servers(1, 3), version: $0) }
        }
        var leader = LogSummary.complete(upTo: zxid(5, 20))
        bench.hear(3, leader)
        _ = bench.pass(200)
        bench.step(.leaderConnected(LinkID(1)))
        leader.lineage.enter(6, nonce: 66, after: leader.last)
        _ = bench.fromLeader(.leaderInfo(zxid(6, 0), protocolVersion: 0x1_0000, summary: leader))
        bench.step(.epochsSaved)
        _ = bench.fromLeader(.diff(leader.last))
        return bench
    }

    /// Otherwise an interrupted learner could lead with quorums of the first and the third list.
    @Test func `a second list in a history shows that the first is committed`() {
        var bench = catchingUp()
        _ = bench.fromLeader(.proposal(change(zxid(5, 8), to: [3, 4, 5])))
        #expect(bench.peer.membership.committed.voters == servers(1, 2, 3))

        _ = bench.fromLeader(.proposal(change(zxid(5, 9), to: [1, 2])))
        #expect(bench.peer.membership.committed.voters == servers(3, 4, 5))
        #expect(bench.peer.membership.proposed?.voters == servers(1, 2))
    }

    @Test(arguments: [zxid(5, 8), zxid(5, 9), zxid(5, 15)])
    func `a proposal that is not in the history gives way to one that is`(stale: Zxid) {
        var bench = catchingUp(withProposed: stale)
        _ = bench.fromLeader(.proposal(proposal(zxid(5, 8))))
        _ = bench.fromLeader(.proposal(change(zxid(5, 9), to: [1, 2])))

        #expect(bench.peer.membership.committed.voters == servers(1, 2, 3))
        #expect(bench.peer.membership.proposed?.voters == servers(1, 2))
    }

    // MARK: The leader

    /// Server 3, which leads epoch 10 with the servers 1 and 2, and is followed by 4 without a vote.
    private func leading() -> PeerBench {
        var bench = PeerBench(3) { $0.mayReconfigure = true }
        bench.elect(3, with: 1, epoch: 0)
        for server in [1, 2, 4] as [Int64] {
            _ = bench.meet(server, link: UInt64(server))
        }
        bench.step(.epochsSaved)
        for link in [1, 2, 4] as [UInt64] {
            _ = bench.fromLearner(.ackEpoch(lastZxid: .zero, currentEpoch: 0), link: link)
        }
        bench.step(.epochsSaved)
        for link in [1, 2, 4] as [UInt64] { _ = bench.fromLearner(.ack(zxid(1, 0)), link: link) }
        return bench
    }

    @Test func `the first leader gives the configuration its first version`() {
        let bench = leading()
        #expect(bench.peer.role == .leading)
        #expect(bench.peer.membership.committed.version == zxid(1, 0))
        #expect(bench.peer.membership.proposed == nil)
    }

    @Test func `a reconfiguration commits only with quorums of the old and the new voters`() {
        var bench = leading()
        let change = change(zxid(1, 1), to: [1, 3, 4])
        bench.step(.propose(change))
        bench.step(.persisted(change.zxid))
        // 2 and 3 are a quorum of the old three, and not of the new.
        #expect(bench.fromLearner(.ack(change.zxid), link: 2) == [])
        let effects = bench.fromLearner(.ack(change.zxid), link: 4)
        let message = LeaderMessage.commitAndActivate(change.zxid, leader: ServerID(3))
        for link in [1, 2, 4] as [UInt64] {
            #expect(effects.contains(.sendToLearner(message, LinkID(link))))
        }
        #expect(effects.contains(.commit(upTo: change.zxid)))
        #expect(bench.peer.membership.committed.voters == [1, 3, 4].map { ServerID($0) })
    }

    @Test func `a proposal after a pending reconfiguration also waits for the new quorum`() {
        var bench = leading()
        let change = change(zxid(1, 1), to: [1, 3, 4])
        bench.step(.propose(change))
        bench.step(.propose(proposal(zxid(1, 2))))
        bench.step(.persisted(zxid(1, 2)))
        #expect(bench.fromLearner(.ack(zxid(1, 1), count: 2), link: 2) == [])
        let effects = bench.fromLearner(.ack(zxid(1, 1), count: 2), link: 4)
        #expect(effects.contains(.commit(upTo: zxid(1, 1))))
        #expect(effects.contains(.commit(upTo: zxid(1, 2))))
    }

    @Test func `a removed leader names the most up-to-date voter as its successor`() {
        var bench = leading()
        let change = change(zxid(1, 1), to: [1, 2, 4])
        bench.step(.propose(change))
        bench.step(.propose(proposal(zxid(1, 2))))
        bench.step(.persisted(zxid(1, 2)))
        _ = bench.fromLearner(.ack(zxid(1, 1), count: 2), link: 1)
        let effects = bench.fromLearner(.ack(zxid(1, 1)), link: 2)
        let message = LeaderMessage.commitAndActivate(change.zxid, leader: ServerID(1))
        #expect(effects.contains(.sendToLearner(message, LinkID(4))))
        #expect(!effects.contains(.commit(upTo: zxid(1, 2))), "that is for the next leader")
        for link in [1, 2] as [UInt64] { bench.step(.learnerLost(LinkID(link))) }
        #expect(bench.peer.role == .leading)
        bench.step(.learnerLost(LinkID(4)))
        #expect(bench.effects.contains(.connect(to: ServerID(1), LinkID(1))))
    }

    // MARK: A follower

    /// Server 1, which follows 3 in epoch 1.
    private func following() -> PeerBench {
        var bench = PeerBench(1) { $0.mayReconfigure = true }
        bench.elect(3, with: 3, epoch: 0)
        bench.step(.leaderConnected(LinkID(1)))
        _ = bench.fromLeader(
            .leaderInfo(zxid(1, 0), protocolVersion: LearnerInfo.currentProtocol))
        bench.step(.epochsSaved)
        _ = bench.fromLeader(.diff(.zero))
        _ = bench.fromLeader(.newLeader(zxid(1, 0), configuration: PeerBench.configuration))
        bench.step(.epochsSaved)
        _ = bench.fromLeader(.upToDate)
        return bench
    }

    @Test func `a follower named as successor starts to lead without an election`() {
        var bench = following()
        let change = change(zxid(1, 1), to: [1, 2, 4])
        _ = bench.fromLeader(.proposal(change.zxid, change.bytes))
        bench.step(.persisted(change.zxid))
        #expect(bench.peer.membership.proposed?.version == change.zxid)
        let effects = bench.fromLeader(.commitAndActivate(change.zxid, leader: ServerID(1)))
        #expect(effects.contains(.commit(upTo: change.zxid)))
        #expect(effects.contains(.listen))
        #expect(bench.peer.lastStepDownReason == .reconfigured(leader: ServerID(1)))
    }

    @Test func `a follower keeps following through a reconfiguration that keeps its leader`() {
        var bench = following()
        let change = change(zxid(1, 1), to: [1, 2, 3, 4])
        _ = bench.fromLeader(.proposal(change.zxid, change.bytes))
        bench.step(.persisted(change.zxid))
        _ = bench.fromLeader(.commitAndActivate(change.zxid, leader: ServerID(3)))
        #expect(bench.peer.role == .following(ServerID(3)))
        #expect(bench.peer.membership.committed.voters == Self.four)
    }

    @Test func `a demoted follower reconnects as an observer`() {
        var bench = following()
        let change = change(zxid(1, 1), to: [2, 3], observers: [1])
        _ = bench.fromLeader(.proposal(change.zxid, change.bytes))
        bench.step(.persisted(change.zxid))
        let effects = bench.fromLeader(.commitAndActivate(change.zxid, leader: ServerID(3)))
        #expect(effects.contains(.connect(to: ServerID(3), LinkID(2))))
        let introduced = bench.step(.leaderConnected(LinkID(2)))
        #expect(
            introduced.contains {
                if case .sendToLeader(.observerInfo, _) = $0 { true } else { false }
            })
    }

    @Test func `a looking server adopts a newer committed configuration from a vote`() {
        var bench = PeerBench(4, isObserver: true) { $0.mayReconfigure = true }
        bench.step(.started)
        let decided = EnsembleConfiguration(voters: Self.four, version: zxid(3, 7))
        let vote = Notification(
            state: .following, leader: ServerID(3), zxid: .zero, electionEpoch: 1, peerEpoch: 3,
            configuration: decided.text)
        bench.step(.vote(vote, from: ServerID(1)))
        #expect(bench.peer.membership.committed == decided)
        #expect(!bench.peer.membership.isObserver)
    }
}

/// Joint quorums, against counting by hand: every change of up to five servers.
@Suite(.unit)
struct JointQuorumTests {
    @Test func `for any two voter sets, a joint quorum needs a majority of each`() {
        for old in 1..<32 {
            for new in 1..<32 {
                let (before, after) = (servers(old), servers(new))
                let joint = QuorumVerifier(
                    current: QuorumVerifier(majorityOf: before),
                    next: QuorumVerifier(majorityOf: after))
                for present in 0..<32 {
                    let isMajority = [old, new].allSatisfy {
                        2 * ($0 & present).nonzeroBitCount > $0.nonzeroBitCount
                    }
                    #expect(joint.isQuorum(servers(present)) == isMajority)
                }
            }
        }
    }

    private func servers(_ set: Int) -> [ServerID] {
        (0..<5).filter { set >> $0 & 1 == 1 }.map { ServerID(Int64($0)) }
    }
}
