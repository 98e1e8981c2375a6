import AviaryWire
import TestSupport
import Testing

@testable import Zab

/// The safety rules of Sources/Zab/protocol.md. Each test replays, from one member's side, the counterexample that the model
/// in Tests/Protocol finds without the rule.
@Suite(.unit)
struct RecoveryRuleTests {
    // MARK: Rule 1: recovering is durable

    /// It has installed a snapshot, and its leader died before either had entered the epoch. As a voter, it would
    /// help server 2 to go on without what only server 3 has.
    @Test func `a member with a part of a leader's log still abstains`() {
        var bench = PeerBench(1, with: .complete(upTo: zxid(5, 3)), .recovering(hadData: false))
        bench.hear(2, .complete(upTo: zxid(5, 3)))
        _ = bench.pass(200)
        #expect(bench.vote?.zxid == Zxid.none)
    }

    @Test func `only entering an epoch ends a recovery, and not accepting one`() {
        var bench = PeerBench(1, with: .complete(upTo: zxid(5, 3)), .recovering(hadData: false))
        bench.hear(2, .complete(), for: (3, .complete()), .following)
        bench.hear(3, .complete(), for: (3, .complete()), .leading)
        bench.step(.leaderConnected(LinkID(1)))
        _ = bench.fromLeader(
            .leaderInfo(zxid(6, 0), protocolVersion: 0x1_0000, summary: .complete()))
        #expect(!bench.ordered.contains(.finishRecovery))
        #expect(
            bench.step(.epochsSaved) == [
                .sendToLeader(.ackEpoch(lastZxid: .beforeAll, currentEpoch: 5), LinkID(1))
            ])
        _ = bench.fromLeader(.snap(zxid(5, 7)))
        bench.step(.snapshotReceived(zxid(5, 7), LinkID(1)))
        bench.step(.snapshotInstalled(zxid(5, 7)))
        #expect(bench.peer.condition == .recovering(hadData: true))
        _ = bench.fromLeader(.newLeader(zxid(6, 0), configuration: PeerBench.configuration))
        #expect(
            bench.ordered == [
                .saveLeaderVoters(servers(1, 2, 3)), .saveEpochs(accepted: 6, current: 6),
                .finishRecovery,
            ])
        bench.step(.epochsSaved)
        #expect(bench.peer.condition == .complete)
    }

    // MARK: Rule 2: an epoch needs a basis

    /// Servers 1 and 3 acknowledged a write that server 2 lacks. Server 3 is slow to boot.
    @Test(arguments: [DataCondition.recovering(hadData: false), .damaged(known: .complete())])
    func `no timeout makes a recovering voter vote`(condition: DataCondition) {
        var bench = PeerBench(1, with: .empty, condition)
        bench.hear(2, .complete(upTo: zxid(5, 3)))
        for _ in 0..<100 {
            #expect(bench.pass(60_000) == [])
            #expect(bench.vote?.zxid == Zxid.none)
        }
        #expect(bench.peer.waiting == .voters(absent: servers(3), recovering: servers(1)))
    }

    /// Server 1 voted, and lost its disk before it connected.
    @Test func `a leader begins no epoch with a recovering voter, and does not invite it`() {
        var bench = PeerBench(3, with: .complete())
        bench.win(as: 3, with: [1: .complete()])
        bench.introduce(1, .empty)
        #expect(bench.ordered == [])
        bench.introduce(2, .complete())
        #expect(bench.savedEpochs?.accepted == 6 && bench.invited == [2])
    }

    @Test func `the best survivor leads once every voter has promised, in an epoch from the clock`()
    {
        var bench = PeerBench(3, with: .complete())
        bench.win(as: 3, with: [1: .empty, 2: .empty])
        bench.introduce(1, .empty)
        #expect(bench.savedEpochs == nil)
        bench.introduce(2, .empty)
        #expect(bench.savedEpochs?.accepted == PeerBench.clockEpoch)
        #expect(bench.reports == [.writesMayBeLost(after: zxid(5, 7), servers(1, 2))])
        bench.step(.epochsSaved)
        bench.promise(link: 1, .empty)
        #expect(bench.savedSummary == nil)
        bench.promise(link: 2, .empty)
        #expect(bench.savedSummary?.history == LogSummary.ownID)
    }

    /// The epoch was chosen while server 1 counted as complete, so it is not from the clock, and may have had a leader.
    @Test func `a leader does not enter its epoch if a voter it relied on returns empty`() {
        var bench = PeerBench(4, of: 4, with: .complete())
        bench.win(as: 4, with: [1: .complete(), 2: .empty, 3: .empty])
        for (server, summary) in [(1, LogSummary.complete()), (2, .empty), (3, .empty)]
            as [(Int64, LogSummary)]
        {
            bench.introduce(server, summary)
        }
        #expect(bench.savedEpochs?.accepted == 6)
        bench.step(.epochsSaved)
        bench.introduce(1, .empty, link: 11)
        for link in [2, 3] as [UInt64] { bench.answerPing(2, link: link) }
        for link in [2, 3, 11] as [UInt64] {
            bench.promise(link: link, .empty)
            #expect(bench.savedSummary == nil)
        }
    }

    /// Server 2 has the proposal to remove server 1, so it needs server 3, which has lost that proposal.
    @Test func `a recovering voter votes when all voters are looking, and only then`() {
        var bench = PeerBench(3, with: .empty)
        bench.hear(1, .complete(upTo: zxid(5, 6)), for: (2, .complete()), .following)
        bench.hear(2, .complete())
        _ = bench.pass(200)
        #expect(bench.vote?.zxid == Zxid.none)
        bench.hear(1, .complete(upTo: zxid(5, 6)))
        #expect(bench.vote?.leader == ServerID(2))
    }

    @Test func `one of two voters repairs itself without an operator`() {
        var bench = PeerBench(2, of: 2, with: .complete())
        bench.win(as: 2, with: [1: .damaged])
        bench.introduce(1, .damaged)
        #expect(bench.savedEpochs?.accepted == 6 && bench.invited == [1] && bench.reports == [])
    }

    // MARK: Rule 3: recovery needs a confirmed leader

    /// Servers 1 and 2 may have elected another leader and written, before server 1 lost its disk.
    @Test func `a recovering learner is invited only after a later ping has a quorum`() {
        var bench = PeerBench.serving()
        bench.step(.confirmLeadership)
        bench.introduce(1, .empty)
        #expect(bench.invited == [])
        // This round began before the learner came.
        bench.answerPing(1, link: 2)
        #expect(bench.invited == [])
        bench.answerPing(2, link: 2)
        #expect(bench.invited == [1])
    }

    @Test func `a recovering learner does not keep a leader without a quorum in place`() {
        var bench = PeerBench.serving()
        bench.step(.learnerLost(LinkID(2)))
        bench.introduce(1, .empty)
        _ = bench.pass(100)
        #expect(bench.peer.lastStepDownReason == .noQuorum)
    }

    // MARK: Rule 4: promises count together

    /// Server 1 promises, loses its disk, recovers from the old leader, and acknowledges a write there. Its broken
    /// link goes unnoticed. With the promise of server 3, this leader would enter an epoch without that write.
    @Test func `a promise does not count with a later learner's until it is confirmed`() {
        var bench = PeerBench(5, of: 5, with: .complete())
        bench.win(as: 5, with: [1: .complete(), 2: .complete()])
        bench.introduce(1, .complete())
        bench.introduce(2, .complete())
        bench.step(.epochsSaved)
        bench.promise(link: 1)
        bench.introduce(3, .complete())
        #expect(bench.effects.contains(.sendToLearner(.confirm(round: 2), LinkID(1))))
        bench.promise(link: 3)
        #expect(bench.savedSummary == nil)
        bench.answerPing(2, link: 1)
        #expect(bench.savedSummary != nil)
    }

    @Test func `a learner answers a confirmation ping while its disk is busy`() {
        var bench = PeerBench(1, with: .complete())
        bench.hear(3, .complete())
        _ = bench.pass(200)
        bench.step(.leaderConnected(LinkID(1)))
        _ = bench.fromLeader(
            .leaderInfo(zxid(6, 0), protocolVersion: 0x1_0000, summary: .complete()))
        #expect(
            bench.fromLeader(.confirm(round: 2)) == [
                .sendToLeader(.ping(Zxid(round: 2), touched: []), LinkID(1))
            ])
    }

    // MARK: Rules 5 and 6: a fresh promise, and the best log

    /// Server 1 has accepted epoch 6 from another candidate.
    @Test func `a promise that another candidate got first does not count`() {
        var bench = PeerBench(3, with: .complete())
        bench.win(as: 3, with: [1: .complete()])
        bench.introduce(1, .complete())
        bench.step(.epochsSaved)
        _ = bench.fromLearner(.ackEpoch(lastZxid: zxid(5, 7), currentEpoch: -1), link: 1)
        #expect(bench.savedSummary == nil)
    }

    /// Server 1 went back to the old leader after it had voted, and acknowledged a write.
    @Test(arguments: [zxid(5, 8), .beforeAll])
    func `a learner with a better log does not count, even if it asks for a snapshot`(
        position: Zxid
    ) {
        var bench = PeerBench(3, with: .complete())
        bench.win(as: 3, with: [1: .complete()])
        bench.introduce(1, .complete(upTo: zxid(5, 8)))
        bench.step(.epochsSaved)
        _ = bench.fromLearner(.ackEpoch(lastZxid: position, currentEpoch: 5), link: 1)
        #expect(
            bench.reports == [.disconnectedLearner(ServerID(1), LinkID(1), .shouldLead(zxid(5, 8)))]
        )
        #expect(bench.savedSummary == nil)
    }

    /// The members change from 1, 2, 3 to 1, 4, 5 at 5:7. In the election, servers 1 and 5 lacked that. Since then they
    /// may have gone back to the old leader, and committed what server 4 has.
    @Test func `only promises show that a proposed voter's longer log was not committed`() {
        let (behind, ahead) = (
            LogSummary.complete(upTo: zxid(5, 6)), LogSummary.complete(upTo: zxid(5, 8))
        )
        var bench = PeerBench(3, with: .complete()) {
            $0.mayReconfigure = true
            $0.proposedEnsemble = EnsembleConfiguration(voters: servers(1, 4, 5)).versioned(
                zxid(5, 7))
        }
        bench.win(as: 3, with: [1: behind, 5: behind])
        bench.introduce(1, behind)
        bench.introduce(4, ahead)
        bench.step(.epochsSaved)
        bench.promise(link: 1, behind)
        bench.promise(link: 4, ahead)
        #expect(bench.savedSummary == nil)
    }

    /// The members change from 1, 2, 3 to 2, 3, 4 at 5:7, and server 2 is down. One learner lacks that, and has entered epoch 6.
    @Test(arguments: [(4, true), (1, false)] as [(Int64, Bool)])
    func `a later epoch without the proposal stops a leader only on a current voter`(
        server: Int64, isEstablished: Bool
    ) {
        let behind = LogSummary.complete(upTo: zxid(5, 6))
        var summaries: [Int64: LogSummary] = [1: behind, 4: behind]
        var bench = PeerBench(3, with: .complete()) {
            $0.mayReconfigure = true
            $0.proposedEnsemble = EnsembleConfiguration(voters: servers(2, 3, 4)).versioned(
                zxid(5, 7))
        }
        bench.win(as: 3, with: summaries)

        summaries[server]?.lineage.enter(6, nonce: 66, after: zxid(5, 6))
        for id in [1, 4] as [Int64] { bench.introduce(id, summaries[id]) }
        bench.step(.epochsSaved)
        for id in [1, 4] as [Int64] { bench.promise(link: UInt64(id), summaries[id] ?? behind) }
        #expect((bench.savedSummary != nil) == isEstablished)
    }

    /// The same change is proposed at 5:5. One learner has it, and has entered epoch 6. The leader's log ends at 5:7.
    @Test(arguments: [(4, 6, true), (4, 8, false), (1, 6, false)] as [(Int64, Int64, Bool)])
    func
        `a proposed voter with a later epoch stops a leader only by transactions that the leader lacks`(
            server: Int64, counter: Int64, isEstablished: Bool
        )
    {
        let behind = LogSummary.complete(upTo: zxid(5, 6))
        var summaries: [Int64: LogSummary] = [1: behind, 4: behind]
        var bench = PeerBench(3, with: .complete()) {
            $0.mayReconfigure = true
            $0.proposedEnsemble = EnsembleConfiguration(voters: servers(2, 3, 4)).versioned(
                zxid(5, 5))
        }
        bench.win(as: 3, with: summaries)

        summaries[server] = .complete(upTo: zxid(5, counter))
        summaries[server]?.lineage.enter(6, nonce: 66, after: zxid(5, counter))
        for id in [1, 4] as [Int64] { bench.introduce(id, summaries[id]) }
        bench.step(.epochsSaved)
        for id in [1, 4] as [Int64] { bench.promise(link: UInt64(id), summaries[id] ?? behind) }
        #expect((bench.savedSummary != nil) == isEstablished)
    }

    /// The voters have changed, and this leader would count quorums of the old list.
    @Test func `a leader turns away a learner with a newer member list`() {
        var bench = PeerBench.serving()
        bench.step(.learnerConnected(LinkID(1)))
        let info = LearnerInfo(
            server: ServerID(1), configurationVersion: zxid(9, 1), summary: .complete())
        _ = bench.fromLearner(.followerInfo(info, accepted: zxid(5, 0)), link: 1)
        #expect(
            bench.reports == [.disconnectedLearner(nil, LinkID(1), .newerConfiguration(zxid(9, 1)))]
        )
    }

    /// The leader has entered epoch 5, and a restart has left its list without a version.
    @Test(arguments: [(5, 0, false), (5, 1, true), (9, 0, true)] as [(Int64, Int64, Bool)])
    func `an empty learner may have the first version of its leader's list, but no other`(
        epoch: Int64, counter: Int64, isRefused: Bool
    ) {
        var bench = PeerBench(3, with: .complete()) { $0.mayReconfigure = true }
        bench.win(as: 3, with: [2: .complete()])
        bench.step(.learnerConnected(LinkID(1)))
        let version = zxid(epoch, counter)
        let info = LearnerInfo(
            server: ServerID(1), configurationVersion: version,
            summary: .without(.recovering, isNew: false))
        _ = bench.fromLearner(.followerInfo(info, accepted: .zero), link: 1)

        let refusal = QuorumPeer.Report.disconnectedLearner(
            nil, LinkID(1), .newerConfiguration(version))
        #expect(bench.reports.contains(refusal) == isRefused)
    }

    // MARK: Rule 7: damage blocks a lossy election

    /// The files of server 1 may hold what it acknowledged with server 2.
    @Test func `no leader is established if a quorum is recovering and one voter is damaged`() {
        var voter = PeerBench(2, with: .empty)
        voter.hear(1, .damaged)
        voter.hear(3, .complete())
        _ = voter.pass(200)
        #expect(voter.vote?.zxid == Zxid.none && voter.peer.waiting == .damaged(servers(1)))
        var leader = PeerBench(3, with: .complete())
        leader.win(as: 3, with: [1: .empty, 2: .empty])
        leader.introduce(1, .damaged)
        leader.introduce(2, .empty)
        #expect(leader.ordered == [])
    }

    /// Server 1 was the only voter, so it may have acknowledged writes that the proposed voters lack.
    @Test func `a recovering quorum of the old list alone makes an election lossy`() {
        let verifier = QuorumVerifier(
            current: QuorumVerifier(majorityOf: servers(1)),
            next: QuorumVerifier(majorityOf: servers(1, 2, 3)))
        func basis(with first: LogSummary) -> ElectionBasis? {
            let present: [(id: ServerID, summary: LogSummary?)] = [
                (ServerID(1), first), (ServerID(2), LogSummary.complete()),
                (ServerID(3), LogSummary.complete()),
            ]
            return Attendance(present, in: verifier).basis(mayFound: false)
        }
        #expect(basis(with: .damaged) == nil)
        #expect(basis(with: .empty) == .bestSurvivor)
    }

    // MARK: Rule 8: histories stay apart

    /// Both were restored from one backup, so only their ids differ.
    @Test func `a leader turns away a learner with another history id`() {
        var twin = LogSummary.complete()
        twin.history = HistoryID(value: 56)
        var bench = PeerBench.serving()
        bench.introduce(1, twin)
        #expect(bench.reports == [.disconnectedLearner(nil, LinkID(1), .otherHistory)])
        twin.history = nil
        bench.introduce(1, twin, link: 11)
        #expect(bench.reports == [] && bench.invited == [11])
    }

    /// A crash after storing the leader's id would leave the foreign log with that id, and the best rank.
    @Test func `a foreign log does not take the id of a leader without transactions`() {
        let unused = LogSummary.complete(upTo: zxid(5, 0)).withoutTransactions
        var bench = PeerBench(1, with: .foreign)
        bench.hear(2, unused, for: (3, unused), .following)
        bench.hear(3, unused, for: (3, unused), .leading)
        bench.step(.leaderConnected(LinkID(1)))
        _ = bench.fromLeader(.leaderInfo(zxid(10, 0), protocolVersion: 0x1_0000, summary: unused))
        let hasRefused = bench.reports.contains {
            if case .steppedDown(.committedMissing) = $0 { true } else { false }
        }
        #expect(hasRefused && bench.savedEpochs == nil)
    }

    /// An empty member may have taken its list from an old machine.
    @Test(arguments: [
        (LogSummary.foreign, false), (.empty, false), (.complete(upTo: zxid(5, 9)), true),
    ])
    func `a member with data takes a list only from its own history`(
        sender: LogSummary, isAdopted: Bool
    ) {
        let list = EnsembleConfiguration(voters: servers(2, 3, 4)).versioned(zxid(5, 9))
        var bench = PeerBench(1, with: .complete()) { $0.mayReconfigure = true }
        bench.hear(4, sender, members: list)
        #expect((bench.peer.membership.committed.voters == list.voters) == isAdopted)
    }

    /// Its ensemble was founded a moment ago, and no client has connected yet. A crash may have lost the note that it served.
    @Test(arguments: [zxid(5, 0), .zero])
    func `a new ensemble's member without transactions ignores an old machine's list`(
        committed: Zxid
    ) {
        var own = LogSummary.complete(upTo: zxid(5, 0)).withoutTransactions
        own.committed = committed
        let old = EnsembleConfiguration(voters: servers(1, 4, 5)).versioned(zxid(9, 2))
        var bench = PeerBench(1, with: own) { $0.mayReconfigure = true }
        bench.hear(4, .foreign, members: old)
        #expect(bench.peer.membership.committed.voters == servers(1, 2, 3))
        // Server 2 has lost its disk, and has then taken the list from that machine.
        bench.hear(2, .empty, members: old)
        #expect(bench.peer.membership.committed.voters == servers(1, 2, 3))
    }

    @Test func `a leader's list replaces one that an empty member took from an old machine`() {
        let old = EnsembleConfiguration(voters: servers(1, 4, 5)).versioned(zxid(9, 2))
        let current = EnsembleConfiguration(voters: servers(1, 2, 3)).versioned(zxid(5, 0))
        var bench = PeerBench(1, with: .empty) { $0.mayReconfigure = true }
        bench.hear(4, .foreign, members: old)
        bench.hear(3, .complete(), for: (3, .complete()), .leading, members: current)
        #expect(bench.peer.membership.committed.voters == current.voters)
    }

    /// A catch-up that begins in memory continues in the log if writes overtake it.
    @Test func `a leader keeps the log of its in-memory history even if no learner lags`() {
        #expect(PeerBench.serving().peer.neededLog == zxid(5, 7))
    }

    @Test func `an empty voter's foreign list is reported once all voters are present`() {
        let old = EnsembleConfiguration(voters: servers(2, 4, 5)).versioned(zxid(9, 2))
        var bench = PeerBench(1, with: .complete()) { $0.mayReconfigure = true }
        bench.hear(2, .empty, members: old)
        #expect(bench.peer.waiting == .voters(absent: servers(3), recovering: servers(2)))
        bench.hear(3, .empty)
        #expect(bench.peer.waiting == .foreignLists(servers(2)))
    }

    @Test func `a follower's list replaces an empty member's list that lacks the leader`() {
        let old = EnsembleConfiguration(voters: servers(2)).versioned(zxid(9, 2))
        let current = EnsembleConfiguration(voters: servers(2, 3)).versioned(zxid(5, 1))
        var bench = PeerBench(1, with: .empty) { $0.mayReconfigure = true }
        bench.hear(4, .foreign, members: old)
        bench.hear(2, .complete(), for: (3, .complete()), .following, members: current)
        #expect(bench.peer.membership.committed.voters == current.voters)
    }

    /// Server 1 entered the first epoch, and has missed all writes. Server 3 has them, and is down.
    @Test func `a voter without transactions does not help another history to a quorum`() {
        var bench = PeerBench(1, with: .complete(upTo: .init(epoch: 5)).withoutTransactions)
        bench.hear(2, .foreign)
        _ = bench.pass(200)
        #expect(bench.vote?.zxid == Zxid.none)
    }

    /// Its disk is from an ensemble that was never used. With the leader's id and no marker, a crash would leave it a
    /// complete voter that lacks what it acknowledged.
    @Test func `a member without transactions recovers before it changes histories`() {
        let unused = LogSummary.complete(upTo: zxid(5, 0), id: HistoryID(value: 99, epoch: 5))
        var bench = PeerBench(1, with: unused.withoutTransactions)
        bench.hear(2, .complete(), for: (3, .complete()), .following)
        bench.hear(3, .complete(), for: (3, .complete()), .leading)
        bench.step(.leaderConnected(LinkID(1)))
        _ = bench.fromLeader(
            .leaderInfo(zxid(6, 0), protocolVersion: 0x1_0000, summary: .complete()))
        #expect(bench.ordered.contains(.noteEnsembleExists) && bench.savedEpochs == nil)
        #expect(bench.ordered.contains(.connect(to: ServerID(3), LinkID(2))))
        #expect(bench.peer.condition == .recovering(hadData: true))
    }

    /// It proposed a member list as 5:8, installed the snapshot of epoch 7, and lost that leader before NEWLEADER.
    @Test(arguments: [7, 8] as [Int64])
    func `a leader keeps a proposed member list only if its history has the transaction`(
        base: Int64
    ) {
        var summary = LogSummary.complete(upTo: zxid(5, base))
        summary.lineage.enter(7, nonce: 77, after: zxid(5, base))
        summary.last = zxid(7, 0)
        var bench = PeerBench(3, with: summary) {
            $0.mayReconfigure = true
            $0.proposedEnsemble = $0.ensemble.versioned(zxid(5, 8))
        }
        bench.win(as: 3, with: [2: summary])
        #expect(bench.ordered.contains(.listen))
        #expect((bench.peer.membership.proposed != nil) == (base == 8))
    }

    @Test func `an empty voter backs neither of two histories`() {
        var bench = PeerBench(1, of: 4, with: .empty)
        bench.hear(2, .complete())
        bench.hear(3, .foreign)
        bench.hear(4, .empty)
        _ = bench.pass(200)
        #expect(bench.vote?.zxid == Zxid.none && bench.peer.waiting == .conflict)
    }
}

extension LogSummary {
    fileprivate var withoutTransactions: LogSummary {
        var summary = self
        summary.last = .zero
        return summary
    }
}
