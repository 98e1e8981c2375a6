import AviaryWire
import TestSupport
import Testing

@testable import Zab

/// Server 1 follows server 3, which keeps sending pings and little else.
@Suite(.unit)
struct StalledLeaderTests {
    /// It has acknowledged the leader's history.
    private func synchronized(
        leaderTimeout: Int64? = 1500, _ change: (inout QuorumSettings) -> Void = { _ in }
    ) -> PeerBench {
        var bench = PeerBench(1) {
            $0.tickTime = 2000
            change(&$0)
        }
        let summary = leaderTimeout.map(LogSummary(last: .zero, committed: .zero).sent)
        bench.elect(3, with: 3)
        bench.step(.leaderConnected(LinkID(1)))
        _ = bench.fromLeader(.leaderInfo(zxid(1, 0), protocolVersion: 0x1_0000, summary: summary))
        bench.step(.epochsSaved)
        _ = bench.fromLeader(.diff(.zero))
        _ = bench.fromLeader(.newLeader(zxid(1, 0), configuration: PeerBench.configuration))
        bench.step(.epochsSaved)
        return bench
    }

    /// It serves, and has acknowledged a proposal.
    private func awaitingCommit(leaderTimeout: Int64? = 1500) -> PeerBench {
        var bench = synchronized(leaderTimeout: leaderTimeout)
        _ = bench.fromLeader(.upToDate)
        _ = bench.fromLeader(.proposal(proposal(zxid(1, 1))))
        bench.step(.persisted(zxid(1, 1)))
        return bench
    }

    /// - Parameter isHeard: whether the leader receives this server's echoes, and returns them.
    private func ping(_ bench: inout PeerBench, for milliseconds: Int64, isHeard: Bool = true) {
        for _ in 0..<milliseconds / 250 {
            _ = bench.pass(250)
            for case .sendToLeader(.echo(let time), _) in bench.fromLeader(.ping(.zero))
            where isHeard {
                _ = bench.fromLeader(.echo(time))
            }
        }
    }

    private func hearLooking(_ server: Int64, _ bench: inout PeerBench, isBlank: Bool = false) {
        let summary = isBlank ? .empty : LogSummary(logEndingWith: .zero, in: 1).sent()
        let vote = Notification(
            state: .looking, leader: ServerID(server), zxid: .zero, electionEpoch: 2, peerEpoch: 1,
            configuration: nil, summary: summary)
        bench.step(.vote(vote, from: ServerID(server)))
    }

    @Test func `a follower leaves a leader that commits nothing when another voter is looking`() {
        var bench = awaitingCommit()
        ping(&bench, for: 1500)
        hearLooking(2, &bench)
        #expect(bench.peer.lastStepDownReason == nil)
        ping(&bench, for: 250)
        hearLooking(2, &bench)
        #expect(bench.peer.lastStepDownReason == .leaderStalled)
    }

    @Test
    func `a follower leaves a leader that cannot start its epoch when another voter is looking`() {
        var bench = synchronized()
        ping(&bench, for: 1500)
        hearLooking(2, &bench)
        #expect(bench.peer.lastStepDownReason == .leaderStalled)
    }

    @Test func `a follower stays while its commit and its echoes wait in a backlog`() {
        var bench = awaitingCommit()
        ping(&bench, for: 5000, isHeard: false)
        hearLooking(2, &bench)
        #expect(bench.peer.role == .following(ServerID(3)))
    }

    @Test func `a follower repeats its ping reply during a long message, up to syncLimit`() {
        var bench = awaitingCommit()
        ping(&bench, for: 250)
        var answers = 0
        while bench.peer.role != .looking, bench.time < 60_000 {
            let effects = bench.pass(250) + bench.step(.leaderProgressed(LinkID(1)))
            if effects.contains(.answerPing(zxid(1, 1), LinkID(1))) { answers += 1 }
        }
        #expect((11_000...12_000).contains(bench.time) && answers >= 20)
    }

    @Test func `a follower applies a long history in batches before it acknowledges it`() {
        var bench = PeerBench(1) { $0.batchByteLimit = 16 }
        let summary = LogSummary(last: zxid(1, 5), committed: zxid(1, 5)).sent()
        bench.elect(3, with: 3)
        bench.step(.leaderConnected(LinkID(1)))
        _ = bench.fromLeader(.leaderInfo(zxid(1, 0), protocolVersion: 0x1_0000, summary: summary))
        bench.step(.epochsSaved)
        _ = bench.fromLeader(.diff(zxid(1, 5)))
        for counter in 1...5 as ClosedRange<Int64> {
            _ = bench.fromLeader(.proposal(proposal(zxid(1, counter))))
            _ = bench.fromLeader(.commit(zxid(1, counter)))
        }
        _ = bench.fromLeader(.newLeader(zxid(1, 0), configuration: PeerBench.configuration))
        #expect(bench.step(.persisted(zxid(1, 5))) == [.commit(upTo: zxid(1, 2))])
        #expect(bench.pass(0) == [.commit(upTo: zxid(1, 4))])
        #expect(bench.pass(0) == [.saveEpochs(accepted: 1, current: 1)])
    }

    @Test(arguments: [(0, 3), (5, 7)] as [(Int64, Int64)])
    func `a follower serves only after it has replayed what a fuzzy snapshot shows`(
        newest: Int64, firstBatch: Int64
    ) {
        var bench = PeerBench(1) { $0.batchByteLimit = 16 }
        bench.elect(3, with: 3)
        bench.step(.leaderConnected(LinkID(1)))
        _ = bench.fromLeader(.leaderInfo(zxid(1, 0), protocolVersion: 0x1_0000, summary: nil))
        bench.step(.epochsSaved)
        _ = bench.fromLeader(.snap(zxid(1, 1)))
        bench.step(.snapshotReceived(zxid(1, 1), LinkID(1), newest: zxid(1, newest)))
        bench.step(.snapshotInstalled(zxid(1, 1)))
        for counter in 2...9 as ClosedRange<Int64> {
            _ = bench.fromLeader(.proposal(proposal(zxid(1, counter))))
            _ = bench.fromLeader(.commit(zxid(1, counter)))
        }
        _ = bench.fromLeader(.newLeader(zxid(1, 0), configuration: PeerBench.configuration))
        bench.step(.persisted(zxid(1, 9)))
        bench.step(.epochsSaved)

        #expect(bench.fromLeader(.upToDate).contains(.commit(upTo: zxid(1, firstBatch))))
    }

    @Test func `a follower reports its lag while no echo returns, although pings arrive`() {
        var bench = synchronized()
        _ = bench.fromLeader(.upToDate)
        ping(&bench, for: 3000)
        #expect(bench.pass(0).isEmpty)
        let sent = bench.time
        ping(&bench, for: 1250, isHeard: false)
        for lag in [1750, 2000] as [Int64] {
            let effects = bench.pass(250)
            #expect(
                effects == [
                    .answerPing(.zero, LinkID(1)), .sendToLeader(.echo(bench.time), LinkID(1)),
                    .lagging(milliseconds: lag),
                ])
        }
        _ = bench.fromLeader(.echo(sent + 1250))
        #expect(bench.pass(250).isEmpty)
    }

    @Test func `late echoes cause no further heartbeats`() {
        var bench = synchronized()
        _ = bench.fromLeader(.upToDate)
        ping(&bench, for: 3000)
        let sent = bench.time
        ping(&bench, for: 2000, isHeard: false)
        #expect(!bench.pass(250).isEmpty)
        for delay in [250, 500] as [Int64] {
            _ = bench.fromLeader(.echo(sent + delay))
            #expect(bench.pass(0).isEmpty)
        }
        #expect(bench.pass(250).contains(.lagging(milliseconds: 2250)))
    }

    @Test func `a serving follower applies a backlog in batches, and answers a sync in order`() {
        var bench = synchronized { $0.batchByteLimit = 16 }
        _ = bench.fromLeader(.upToDate)
        _ = bench.fromLeader(.ping(.zero))
        for counter in 1...5 as ClosedRange<Int64> {
            _ = bench.fromLeader(.proposal(proposal(zxid(1, counter))))
        }
        bench.step(.persisted(zxid(1, 5)))
        let backlog: [LeaderMessage] = [
            .commit(zxid(1, 1), count: 3), .sync, .commit(zxid(1, 4), count: 2),
        ]
        #expect(bench.step(.receivedFromLeader(backlog, LinkID(1))) == [.commit(upTo: zxid(1, 2))])
        // Nothing more is logged, and so acknowledged, until the backlog is applied.
        let next = proposal(zxid(1, 6))
        #expect(bench.fromLeader(.proposal(next)).isEmpty)
        #expect(
            bench.pass(0) == [
                .commit(upTo: zxid(1, 3)), .receivedFromLeader(.sync), .commit(upTo: zxid(1, 5)),
                .append(next),
            ])
    }

    // MARK: The leader's side

    @Test func `a leader sends each commit once to a follower that has not acknowledged NEWLEADER`()
    {
        var bench = PeerBench.serving { $0.syncLimit = 50 }
        bench.introduce(1, .complete())
        bench.promise(link: 1)
        bench.step(.propose(proposal(zxid(6, 1))))
        bench.step(.persisted(zxid(6, 1)))
        _ = bench.fromLearner(.ack(zxid(6, 1)), link: 2)
        let commit = QuorumPeer.Effect.sendToLearner(.commit(zxid(6, 1)), LinkID(1))
        #expect(bench.pass(100).contains(commit))
        #expect(!bench.pass(100).contains(commit))
        #expect(
            bench.fromLearner(.ack(zxid(6, 0)), link: 1) == [.sendToLearner(.upToDate, LinkID(1))])
    }

    @Test func `a leader pings after a pause, even if a confirmation round is in flight`() {
        var bench = PeerBench.serving()
        bench.step(.confirmLeadership)
        #expect(bench.step(.resumed) == [.sendToLearner(.ping(zxid(6, 0)), LinkID(2))])
    }

    @Test func `a leader keeps a follower whose message is still arriving`() {
        var bench = PeerBench.serving { ($0.leaderTimeout, $0.syncLimit) = (500, 50) }
        for _ in 0..<20 {
            bench.step(.learnerSending(LinkID(2)))
            _ = bench.pass(100)
        }
        #expect(bench.peer.role == .leading)
        _ = bench.pass(600)
        #expect(bench.peer.lastStepDownReason == .noQuorum)
    }

    /// Server 2 is heard and has a stalled disk. Server 1 hears the leader, and is not heard.
    @Test(arguments: [false, true])
    func `a leader that cannot commit disconnects a follower that it does not hear`(isStalled: Bool)
    {
        var bench = PeerBench.serving { $0.leaderTimeout = 200 }
        bench.introduce(1, .complete())
        bench.promise(link: 1)
        _ = bench.fromLearner(.ack(zxid(6, 0)), link: 1)
        if isStalled { bench.step(.propose(proposal(zxid(6, 1)))) }
        var effects: [QuorumPeer.Effect] = []
        for _ in 0..<8 {
            _ = bench.fromLearner(.ping(zxid(6, 1), touched: []), link: 2)
            effects += bench.pass(50)
        }
        #expect(bench.peer.role == .leading)
        #expect(effects.contains(.disconnectLearner(LinkID(1))) == isStalled)
    }

    @Test func `a follower stays if an election would bring in no voter with data`() {
        var bench = awaitingCommit()
        ping(&bench, for: 5000)
        hearLooking(9, &bench)
        hearLooking(2, &bench, isBlank: true)
        #expect(bench.peer.role == .following(ServerID(3)))
    }

    /// That leader would keep serving beside its successor.
    @Test func `a follower stays with a leader that announces no timeout`() {
        var bench = awaitingCommit(leaderTimeout: nil)
        ping(&bench, for: 5000)
        hearLooking(2, &bench)
        #expect(bench.peer.role == .following(ServerID(3)))
    }

    @Test(arguments: [(10_000, true), (10_250, false)] as [(Int64, Bool)])
    func `a learner serves only if its history was current within syncLimit`(
        delay: Int64, serves: Bool
    ) {
        var bench = synchronized()
        ping(&bench, for: delay)
        _ = bench.fromLeader(.upToDate)
        #expect(bench.peer.role == (serves ? .following(ServerID(3)) : .looking))
    }
}
