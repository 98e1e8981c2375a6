import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import Zab

/// Disks that were lost or restored: no history is given up for another.
@Suite(.unit)
struct HistoryTests {
    private func vote(
        _ leader: Int64, _ zxid: Zxid, epoch: Int64 = 0, state: Notification.State = .looking,
        summary: LogSummary? = nil
    ) -> Notification {
        Notification(
            state: state, leader: ServerID(leader), zxid: zxid, electionEpoch: 1, peerEpoch: epoch,
            configuration: nil, summary: summary)
    }

    private func lineage(_ epoch: Int64, _ nonce: UInt64) -> Lineage {
        var lineage = Lineage()
        lineage.enter(epoch, nonce: nonce, after: .zero)
        return lineage
    }

    /// Server 3 with transactions up to 5:7, all committed.
    private func old() -> PeerBench {
        var recovered = QuorumPeer.Recovered(lastZxid: zxid(5, 7))
        recovered.acceptedEpoch = 5
        recovered.currentEpoch = 5
        recovered.summary = LogSummary(
            lineage: lineage(5, 55), last: zxid(5, 7), committed: zxid(5, 7))
        return PeerBench(3, recovered: recovered)
    }

    private func votes(_ bench: borrowing PeerBench) -> [Zxid] {
        bench.effects.compactMap {
            if case .vote(let vote, _) = $0 { return vote.zxid }
            return nil
        }
    }

    // MARK: Members that are far behind

    /// The lineage of one history, in which each epoch has nine transactions.
    private func lineage(of epochs: ClosedRange<Int64>) -> Lineage {
        var lineage = Lineage()
        for epoch in epochs {
            let base = epoch == 1 ? .zero : zxid(epoch - 1, 9)
            lineage.enter(epoch, nonce: UInt64(100 + epoch), after: base)
        }
        return lineage
    }

    private func summary(atEndOf epoch: Int64, storing lineage: Lineage) -> LogSummary {
        let last = zxid(epoch, 9)
        var recovered = QuorumPeer.Recovered(lastZxid: last)
        (recovered.acceptedEpoch, recovered.currentEpoch) = (epoch, epoch)
        recovered.summary = LogSummary(lineage: lineage, last: last, committed: last)
        return PeerBench(3, recovered: recovered).peer.summary
    }

    /// The member has stored its leader's lineage, but stopped before it got the history. That
    /// lineage is full, or began after an Apache leader's epochs.
    @Test(arguments: [1...102, 40...42] as [ClosedRange<Int64>])
    func `a member keeps its rank if its leader's lineage lacks its epoch`(
        epochs: ClosedRange<Int64>
    ) {
        let interrupted = summary(atEndOf: 35, storing: lineage(of: epochs))
        let behind = summary(atEndOf: 10, storing: lineage(of: 1...10))
        let ahead = summary(atEndOf: 36, storing: lineage(of: 1...36))
        let alike = summary(atEndOf: 20, storing: lineage(of: epochs))

        #expect(interrupted.isAhead(of: behind))
        #expect(ahead.isAhead(of: interrupted))
        for other in [behind, ahead, alike] { #expect(!interrupted.conflicts(with: other)) }
    }

    /// Epoch 36 was established without a transaction, and superseded the end of another member's log.
    @Test func `a member keeps its rank if its leader has missed its epoch`() {
        var stored = lineage(of: 1...35)
        stored.enter(37, nonce: 137, after: zxid(35, 9))
        var recovered = QuorumPeer.Recovered(lastZxid: zxid(35, 9))
        (recovered.acceptedEpoch, recovered.currentEpoch) = (37, 36)
        recovered.summary = LogSummary(lineage: stored, last: zxid(35, 9), committed: zxid(35, 9))
        let interrupted = PeerBench(3, recovered: recovered).peer.summary

        let longer = LogSummary(
            lineage: lineage(of: 1...35), last: zxid(35, 12), committed: zxid(35, 8))
        #expect(interrupted.isAhead(of: longer) && !interrupted.conflicts(with: longer))
    }

    /// It has had a snapshot at the start of epoch 36, and then one of the same tree from a new leader.
    @Test func `a member that is taken back to the base of an epoch has lost nothing`() {
        func installing(_ snapshots: Zxid...) -> LogSummary {
            let settings = QuorumSettings(
                server: ServerID(3), ensemble: EnsembleConfiguration(voters: servers(1, 2, 3)))
            var durable = DurableState(QuorumPeer.Recovered(lastZxid: .zero), settings)
            var effects: [QuorumPeer.Effect] = []
            for snapshot in snapshots {
                durable.join(lineage(of: 1...37), history: nil, into: &effects)
                durable.install(snapshot, into: &effects)
                durable.hasInstalled(snapshot)
                durable.learn(committed: zxid(36, 0))
            }
            return durable.summary
        }

        let other = installing(zxid(35, 9))
        #expect(!installing(zxid(36, 0), zxid(35, 9)).conflicts(with: other))
        #expect(installing(zxid(36, 0), zxid(35, 8)).committed == zxid(36, 0))
    }

    @Test func `such a member still conflicts with a later one that lacks its writes`() {
        let interrupted = summary(atEndOf: 35, storing: lineage(of: 1...102))
        var forked = lineage(of: 1...30)
        forked.enter(36, nonce: 7, after: zxid(30, 9))

        #expect(interrupted.conflicts(with: summary(atEndOf: 36, storing: forked)))
    }

    // MARK: Members of two histories

    @Test func `a voter backs no candidate with another history, regardless of its epoch`() {
        for epoch in [1, 900] as [Int64] {
            let last = zxid(epoch, 4)
            let other = LogSummary(lineage: lineage(epoch, 99), last: last, committed: last).sent()
            var bench = old()
            bench.step(.started)
            bench.step(.vote(vote(2, last, epoch: epoch, summary: other), from: ServerID(2)))
            bench.step(.vote(vote(3, zxid(5, 7), epoch: 5, summary: other), from: ServerID(2)))
            _ = bench.pass(200)
            #expect(!bench.effects.contains(.listen))
            #expect(votes(bench).allSatisfy { $0 == zxid(5, 7) })
        }
    }

    /// Server 2 has entered a later epoch on a disk that was rolled back.
    @Test func `two voters that refuse each other's votes report the conflict`() {
        var later = lineage(5, 55)
        later.enter(6, nonce: 66, after: zxid(5, 6))
        let other = LogSummary(lineage: later, last: zxid(6, 1), committed: zxid(6, 0)).sent()
        var bench = old()
        bench.step(.started)
        bench.step(.vote(vote(2, other.last, epoch: 6, summary: other), from: ServerID(2)))
        let conflict = QuorumPeer.Conflict(
            other: ServerID(2), committed: zxid(5, 7), theirs: other.last)
        #expect(bench.ordered.contains(.report(.conflict(conflict))))
    }

    @Test func `a member with another history does not join a serving ensemble`() {
        let last = zxid(900, 4)
        let other = LogSummary(lineage: lineage(900, 99), last: last, committed: last).sent()
        var bench = old()
        bench.step(.started)
        bench.step(
            .vote(vote(2, last, epoch: 900, state: .following, summary: other), from: ServerID(1)))
        #expect(
            bench.ordered.contains(
                .report(
                    .conflict(
                        .init(other: ServerID(1), committed: zxid(5, 7), theirs: last)))))
        bench.step(
            .vote(vote(2, last, epoch: 900, state: .leading, summary: other), from: ServerID(2)))
        #expect(bench.effects == [])
    }

    @Test func `a learner refuses a leader that lacks a commit, and writes nothing`() {
        var bench = old()
        bench.elect(2, with: 2, epoch: 6)
        bench.step(.leaderConnected(LinkID(1)))
        let other = LogSummary(lineage: lineage(6, 99), last: zxid(6, 4), committed: zxid(6, 4))
            .sent()
        let effects = bench.fromLeader(
            .leaderInfo(zxid(7, 0), protocolVersion: 0x1_0000, summary: other))
        #expect(effects == [.disconnectLeader(LinkID(1))])
        #expect(
            bench.peer.lastStepDownReason
                == .committedMissing(
                    .init(other: ServerID(2), committed: zxid(5, 7), theirs: zxid(6, 4))))
    }

    @Test(arguments: [true, false])
    func `a recovering learner asks for a snapshot`(isRecovering: Bool) {
        var bench = PeerBench(1, with: .empty, isRecovering ? nil : .complete)
        let last = zxid(5, 7)
        let summary = LogSummary(lineage: lineage(5, 99), last: last, committed: last).sent()
        bench.step(
            .vote(vote(2, last, epoch: 5, state: .following, summary: summary), from: ServerID(3)))
        bench.step(
            .vote(vote(2, last, epoch: 5, state: .leading, summary: summary), from: ServerID(2)))
        bench.step(.leaderConnected(LinkID(1)))
        _ = bench.fromLeader(.leaderInfo(zxid(5, 0), protocolVersion: 0x1_0000, summary: summary))
        let position: Zxid = isRecovering ? .beforeAll : .zero
        #expect(
            bench.step(.epochsSaved) == [
                .sendToLeader(.ackEpoch(lastZxid: position, currentEpoch: 0), LinkID(1))
            ])
    }

    /// Its snapshot is from an epoch that may never have been established, but that zxid is in the leader's
    /// history too.
    @Test func `a learner whose epoch had another leader asks for a snapshot`() {
        var recovered = QuorumPeer.Recovered(lastZxid: .zero)
        recovered.acceptedEpoch = 4
        recovered.currentEpoch = 4
        var bench = PeerBench(1, recovered: recovered)
        bench.elect(3, with: 3, epoch: 4)
        bench.step(.leaderConnected(LinkID(1)))
        let lost = LogSummary(lineage: lineage(5, 55), last: .zero, committed: .zero).sent()
        _ = bench.fromLeader(.leaderInfo(zxid(5, 0), protocolVersion: 0x1_0000, summary: lost))
        bench.step(.epochsSaved)
        _ = bench.fromLeader(.snap(zxid(5, 0)))
        bench.step(.snapshotReceived(zxid(5, 0), LinkID(1)))
        _ = bench.fromLeader(.newLeader(zxid(5, 0), configuration: PeerBench.configuration))
        bench.step(.snapshotInstalled(zxid(5, 0)))
        bench.step(.epochsSaved)
        bench.step(.leaderLost(LinkID(1)))

        var next = vote(2, zxid(5, 9), epoch: 5)
        next.electionEpoch = 2
        bench.step(.voterLost(ServerID(3)))
        #expect(
            bench.step(.vote(next, from: ServerID(2))) == [.connect(to: ServerID(2), LinkID(2))])
        bench.step(.leaderConnected(LinkID(2)))
        let other = LogSummary(lineage: lineage(5, 99), last: zxid(5, 9), committed: zxid(5, 9))
            .sent()
        bench.step(
            .receivedFromLeader(
                [.leaderInfo(zxid(7, 0), protocolVersion: 0x1_0000, summary: other)], LinkID(2)))
        #expect(
            bench.step(.epochsSaved) == [
                .sendToLeader(.ackEpoch(lastZxid: .none, currentEpoch: -1), LinkID(2))
            ])
    }

    /// The leader may be lost before a quorum has its history. What was committed before stays so.
    @Test func `a learner reports the leader's commit point after installing its snapshot`() {
        var bench = PeerBench(1)
        bench.elect(3, with: 3, epoch: 5)
        bench.step(.leaderConnected(LinkID(1)))
        let summary = LogSummary(lineage: lineage(6, 66), last: zxid(5, 9), committed: zxid(5, 7))
            .sent()
        _ = bench.fromLeader(.leaderInfo(zxid(6, 0), protocolVersion: 0x1_0000, summary: summary))
        bench.step(.epochsSaved)
        _ = bench.fromLeader(.snap(zxid(5, 9)))
        bench.step(.snapshotReceived(zxid(5, 9), LinkID(1)))
        bench.step(.snapshotInstalled(zxid(5, 9)))
        bench.step(.leaderLost(LinkID(1)))
        let told = bench.ordered.compactMap { effect -> LogSummary? in
            if case .vote(let vote, _) = effect { return vote.summary }
            return nil
        }
        #expect(told.first?.committed == zxid(5, 7))
    }

    /// One of Apache does not tell its lineage, but what it asks for shows it.
    @Test(arguments: [LeaderMessage.trunc(zxid(5, 3)), .snap(zxid(5, 3))])
    func `a learner disconnects from an Apache leader that would discard committed transactions`(
        plan: LeaderMessage
    ) {
        var bench = old()
        bench.elect(2, with: 2, epoch: 6)
        bench.step(.leaderConnected(LinkID(1)))
        _ = bench.fromLeader(.leaderInfo(zxid(7, 0), protocolVersion: 0x1_0000))
        bench.step(.epochsSaved)
        #expect(bench.fromLeader(plan) == [.disconnectLeader(LinkID(1))])
    }

    /// The file with 4:3 is gone. It lies before the newest snapshot, so the start has not noticed.
    @Test(arguments: [(zxid(4, 3), true), (zxid(4, 2), false)])
    func `a leader sends no diff from a log that lacks the end of an epoch`(
        end: Zxid, isWhole: Bool
    ) {
        var own = LogSummary.complete()
        own.lineage = lineage(4, 44)
        own.lineage.enter(5, nonce: 55, after: zxid(4, 3))
        var behind = LogSummary.complete(upTo: zxid(4, 1))
        behind.lineage = lineage(4, 44)
        var bench = PeerBench(3, with: own)
        bench.win(as: 3, with: [1: behind])
        bench.introduce(1, behind)
        bench.step(.epochsSaved)
        bench.promise(link: 1, behind)
        let log = (1...Int64(end.counter)).map { zxid(4, $0) } + (1...7).map { zxid(5, $0) }
        let answer = bench.step(.logRead(log.map(proposal), LinkID(1))).first
        #expect(
            answer
                == (isWhole
                    ? .sendToLearner(.diff(zxid(5, 7)), LinkID(1))
                    : .sendSnapshot(zxid(5, 7), LinkID(1))))
    }

    /// What tells a learner that is turned away which epoch not to come to again.
    private let invitation = LeaderMessage.leaderInfo(zxid(1, 0), protocolVersion: 0x1_0000)

    /// Server 3 leads an ensemble that began anew with 1, in epoch 2.
    private func leadingAnew() -> PeerBench {
        var bench = PeerBench(3)
        bench.step(.started)
        bench.step(.vote(vote(3, .zero), from: ServerID(1)))
        _ = bench.pass(200)
        _ = bench.meet(1, link: 10)
        bench.step(.epochsSaved)
        _ = bench.fromLearner(.ackEpoch(lastZxid: .zero, currentEpoch: 0), link: 10)
        bench.step(.epochsSaved)
        _ = bench.fromLearner(.ack(zxid(1, 0)), link: 10)
        return bench
    }

    @Test func `a leader is not deposed by a voter with another history`() {
        let last = zxid(5, 7)
        let known = LogSummary(lineage: lineage(5, 55), last: last, committed: last).sent()
        for (summary, heard) in [(known, nil), (nil, vote(2, last, epoch: 5))]
            as [(LogSummary?, Notification?)]
        {
            var bench = leadingAnew()
            #expect(bench.peer.role == .leading)
            if let heard { bench.step(.vote(heard, from: ServerID(2))) }
            bench.step(.learnerConnected(LinkID(11)))
            let info = LearnerInfo(
                server: ServerID(2), configurationVersion: .zero, summary: summary)
            #expect(
                bench.fromLearner(.followerInfo(info, accepted: zxid(5, 0)), link: 11) == [
                    .sendToLearner(invitation, LinkID(11)), .disconnectLearner(LinkID(11)),
                ])
            #expect(
                bench.ordered.contains(
                    .report(.disconnectedLearner(nil, LinkID(11), .otherHistory))))
            #expect(bench.peer.role == .leading)
        }
    }

    @Test func `a leader is not deposed by an observer`() {
        var bench = leadingAnew()
        bench.step(.learnerConnected(LinkID(11)))
        let info = LearnerInfo(server: ServerID(9), configurationVersion: .zero)
        #expect(
            bench.fromLearner(.observerInfo(info, accepted: zxid(1_000_000, 0)), link: 11) == [
                .sendToLearner(invitation, LinkID(11)), .disconnectLearner(LinkID(11)),
            ])
        #expect(bench.peer.role == .leading)
    }
}
