import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import Zab

@Suite(.unit)
struct LeaderTests {
    private let one = LinkID(10)
    private let info = LeaderMessage.leaderInfo(zxid(2, 0), protocolVersion: 0x1_0000)
    private let newLeader = LeaderMessage.newLeader(
        zxid(2, 0), configuration: PeerBench.configuration)

    /// Server 3, elected, with a log up to 1:2.
    private func elected(_ change: (inout QuorumSettings) -> Void = { _ in }) -> PeerBench {
        var recovered = QuorumPeer.Recovered(lastZxid: zxid(1, 2))
        recovered.acceptedEpoch = 1
        recovered.currentEpoch = 1
        recovered.proposals = [proposal(zxid(1, 1)), proposal(zxid(1, 2))]
        var bench = PeerBench(3, recovered: recovered, change)
        bench.step(.started)
        let vote = Notification(
            state: .looking, leader: ServerID(3), zxid: zxid(1, 2), electionEpoch: 1,
            peerEpoch: 1, configuration: nil)
        bench.step(.vote(vote, from: ServerID(1)))
        bench.time += 200
        bench.step(.deadlinePassed)
        return bench
    }

    /// The same, with the epoch agreed and its history sent to server 1 on link 10.
    private func synchronizing(_ change: (inout QuorumSettings) -> Void = { _ in }) -> PeerBench {
        var bench = elected(change)
        _ = bench.meet(1, link: 10)
        bench.step(.epochsSaved)
        _ = bench.fromLearner(.ackEpoch(lastZxid: zxid(1, 2), currentEpoch: 1), link: 10)
        bench.step(.epochsSaved)
        return bench
    }

    private func leading(_ change: (inout QuorumSettings) -> Void = { _ in }) -> PeerBench {
        var bench = synchronizing(change)
        _ = bench.fromLearner(.ack(zxid(2, 0)), link: 10)
        return bench
    }

    private func wish(_ leader: Int64, round: Int64 = 1) -> Notification {
        Notification(
            state: .looking, leader: ServerID(leader), zxid: zxid(1, 2), electionEpoch: round,
            peerEpoch: 1, configuration: nil)
    }

    /// Server 1 has heard a better vote, of a server that cannot be heard here.
    @Test func `a new leader steps down at once if its voters back another candidate`() {
        var bench = elected()
        bench.step(.vote(wish(2), from: ServerID(2)))
        #expect(bench.peer.lastStepDownReason == nil)
        #expect(bench.step(.vote(wish(2), from: ServerID(1))).contains(.disconnectLearners))
        #expect(bench.peer.lastStepDownReason == .notWanted)
        #expect(bench.reports == [.steppedDown(.lostRace)])
    }

    @Test func `a new leader stays if a voter backs it again or is already connected`() {
        var bench = elected()
        bench.step(.vote(wish(2), from: ServerID(2)))
        bench.step(.vote(wish(3), from: ServerID(2)))
        bench.step(.vote(wish(2), from: ServerID(1)))
        #expect(bench.peer.lastStepDownReason == nil)
        _ = bench.meet(1, link: 10)
        bench.step(.vote(wish(2), from: ServerID(2)))
        #expect(bench.peer.lastStepDownReason == nil)
    }

    @Test func `votes from an earlier round do not make a leader step down`() {
        var bench = elected()
        for voter: Int64 in [1, 2] {
            bench.step(.vote(wish(2, round: 0), from: ServerID(voter)))
        }
        #expect(bench.peer.lastStepDownReason == nil)
    }

    @Test func `a leader persists each step of establishing an epoch before the next`() {
        var bench = elected()
        #expect(bench.effects == [.listen])
        #expect(
            bench.meet(1, link: 10) == [
                .saveEpochs(accepted: 2, current: 1), .sendToLearner(info, one),
            ])
        #expect(bench.fromLearner(.ackEpoch(lastZxid: zxid(1, 1), currentEpoch: 1), link: 10) == [])
        #expect(
            bench.step(.epochsSaved) == [
                .saveEpochs(accepted: 2, current: 2), .sendToLearner(.diff(zxid(1, 2)), one),
                .sendToLearner(.proposal(proposal(zxid(1, 2))), one),
                .sendToLearner(.commit(zxid(1, 2)), one), .sendToLearner(newLeader, one),
            ])
        #expect(bench.fromLearner(.ack(zxid(2, 0)), link: 10) == [])
        #expect(bench.peer.role == .looking)
        #expect(
            bench.step(.epochsSaved) == [
                .startEpoch(zxid(2, 0)), .changed(.leading), .sendToLearner(.upToDate, one),
            ])
        #expect(bench.peer.role == .leading)
    }

    @Test func `the epoch is higher than any that a learner has accepted`() {
        var bench = elected()
        bench.step(.learnerConnected(LinkID(9)))
        let observer = LearnerInfo(server: ServerID(9), configurationVersion: .zero)
        #expect(bench.fromLearner(.observerInfo(observer, accepted: zxid(6, 0)), link: 9) == [])
        #expect(bench.meet(1, link: 10).first == .saveEpochs(accepted: 7, current: 1))
    }

    /// A server that was about to lead a later epoch, and failed, would else stay out for ever.
    @Test func `a leader steps down for a learner that has accepted a later epoch`() {
        var bench = leading()
        bench.step(.learnerConnected(LinkID(11)))
        let info = LearnerInfo(server: ServerID(2), configurationVersion: .zero)
        #expect(
            bench.fromLearner(.followerInfo(info, accepted: zxid(3, 0)), link: 11)
                == [.disconnectLearners, .changed(.looking)])
        #expect(bench.peer.lastStepDownReason == .voterAhead(ServerID(2), epoch: 3))
        // Even if that learner is late again, it finds an epoch that it can follow in.
        for case .vote(let vote, _) in bench.effects.suffix(1) {
            bench.step(.vote(vote, from: ServerID(1)))
        }
        _ = bench.pass(200)
        #expect(bench.meet(1, link: 12).first == .saveEpochs(accepted: 4, current: 2))
    }

    @Test func `a leader that is not yet established disconnects a learner ahead of it`() {
        for ahead in [(zxid(1, 3), 1), (zxid(1, 1), 2)] as [(Zxid, Int32)] {
            var bench = elected()
            _ = bench.meet(1, link: 10)
            bench.step(.epochsSaved)
            #expect(
                bench.fromLearner(.ackEpoch(lastZxid: ahead.0, currentEpoch: ahead.1), link: 10)
                    == [.disconnectLearner(one)])
        }
    }

    /// A learner can enter an epoch before its leader's own disk has recorded it.
    @Test func `a server with the leader's log is not ahead, whatever its epoch`() {
        var bench = elected()
        _ = bench.meet(1, link: 10)
        bench.step(.epochsSaved)
        let effects = bench.fromLearner(.ackEpoch(lastZxid: zxid(1, 2), currentEpoch: 2), link: 10)
        #expect(effects.contains(.saveEpochs(accepted: 2, current: 2)))
    }

    @Test func `H.45: a learner that had already accepted the epoch does not count for it`() {
        var bench = elected()
        _ = bench.meet(1, link: 10)
        bench.step(.epochsSaved)
        #expect(
            bench.fromLearner(.ackEpoch(lastZxid: zxid(1, 2), currentEpoch: -1), link: 10) == [])
    }

    @Test func `H.36: an observer is synchronized but does not count towards a quorum`() {
        var bench = elected()
        #expect(bench.meet(9, link: 19, isObserver: true) == [])
        _ = bench.meet(1, link: 10)
        bench.step(.epochsSaved)
        #expect(
            bench.fromLearner(.ackEpoch(lastZxid: zxid(1, 2), currentEpoch: 1), link: 19) == [])
        _ = bench.fromLearner(.ackEpoch(lastZxid: zxid(1, 2), currentEpoch: 1), link: 10)
        bench.step(.epochsSaved)
        #expect(bench.fromLearner(.ack(zxid(2, 0)), link: 19) == [])
        let effects = bench.fromLearner(.ack(zxid(2, 0)), link: 10)
        #expect(effects.contains(.sendToLearner(.upToDate, LinkID(19))))
    }

    @Test func `H.26: a learner that sends an unexpected message is disconnected`() {
        var bench = elected()
        bench.step(.learnerConnected(one))
        #expect(bench.fromLearner(.ack(.zero), link: 10) == [.disconnectLearner(one)])
        var other = synchronizing()
        #expect(
            other.fromLearner(.ping(.zero, touched: []), link: 10) == [.disconnectLearner(one)])
    }

    @Test func `H.43: a learner with a newer configuration is disconnected`() {
        var bench = elected()
        bench.step(.learnerConnected(one))
        let info = LearnerInfo(server: ServerID(1), configurationVersion: Zxid(1))
        #expect(
            bench.fromLearner(.followerInfo(info, accepted: .zero), link: 10)
                == [.disconnectLearner(one)])
    }

    @Test func `H.4: a proposal is committed when a quorum has synced it`() {
        var bench = leading()
        let next = proposal(zxid(2, 1))
        #expect(
            bench.step(.propose(next)) == [.append(next), .sendToLearner(.proposal(next), one)])
        #expect(bench.fromLearner(.ack(next.zxid), link: 10) == [])
        #expect(
            bench.step(.persisted(next.zxid))
                == [.sendToLearner(.commit(next.zxid), one), .commit(upTo: next.zxid)])
        let more = proposal(zxid(2, 2))
        bench.step(.propose(more))
        #expect(bench.step(.persisted(more.zxid)) == [])
        #expect(
            bench.fromLearner(.ack(more.zxid), link: 10)
                == [.sendToLearner(.commit(more.zxid), one), .commit(upTo: more.zxid)])
    }

    @Test func `a leader commits ahead of its disk until the backlog fills the history's budget`() {
        var bench = leading { $0.historyByteLimit = 3 * proposal(zxid(2, 1)).bytes.readableBytes }
        _ = bench.meet(2, link: 11)
        _ = bench.fromLearner(.ackEpoch(lastZxid: zxid(1, 2), currentEpoch: 1), link: 11)
        _ = bench.fromLearner(.ack(zxid(2, 0)), link: 11)
        for counter in 1...9 as ClosedRange<Int64> {
            bench.step(.propose(proposal(zxid(2, counter))))
            for link in [10, 11] as [UInt64] {
                _ = bench.fromLearner(.ack(zxid(2, counter)), link: link)
            }
        }
        #expect(bench.peer.lastApplied == zxid(2, 3))
        #expect(bench.peer.commitPoint ?? .zero < zxid(2, 1))
        #expect(bench.step(.persisted(zxid(2, 6))).contains(.commit(upTo: zxid(2, 9))))
    }

    /// Guards H.7 and H.27: nothing falls between the history and what is proposed meanwhile.
    @Test func `H.7, H.27: a late learner receives committed and outstanding proposals`() {
        var bench = leading()
        let (first, second) = (proposal(zxid(2, 1)), proposal(zxid(2, 2)))
        bench.step(.propose(first))
        bench.step(.persisted(first.zxid))
        _ = bench.fromLearner(.ack(first.zxid), link: 10)
        bench.step(.propose(second))
        let late = LinkID(11)
        #expect(bench.meet(2, link: 11) == [.sendToLearner(info, late)])
        #expect(
            bench.fromLearner(.ackEpoch(lastZxid: zxid(1, 2), currentEpoch: 1), link: 11) == [
                .sendToLearner(.diff(first.zxid), late),
                .sendToLearner(.proposal(first), late),
                .sendToLearner(.commit(first.zxid), late),
                .sendToLearner(.proposal(second), late), .sendToLearner(newLeader, late),
            ])
        let third = proposal(zxid(2, 3))
        #expect(bench.step(.propose(third)).contains(.sendToLearner(.proposal(third), late)))
        bench.step(.persisted(second.zxid))
        // Followers of version 3.8.0 leave when they hear of a commit now.
        #expect(
            bench.fromLearner(.ack(second.zxid), link: 10)
                == [.sendToLearner(.commit(second.zxid), one), .commit(upTo: second.zxid)])
        #expect(
            bench.fromLearner(.ack(zxid(2, 0)), link: 11)
                == [.sendToLearner(.upToDate, late), .sendToLearner(.commit(second.zxid), late)])
        bench.step(.persisted(third.zxid))
        #expect(
            bench.fromLearner(.ack(third.zxid), link: 11).contains(
                .sendToLearner(.commit(third.zxid), late)))
    }

    /// What server 9, an observer, is brought up to date with on a link.
    private func synchronize(
        _ bench: inout PeerBench, link: UInt64, from zxid: Zxid
    ) -> [QuorumPeer.Effect] {
        _ = bench.meet(Int64(link), link: link, isObserver: true)
        return bench.fromLearner(.ackEpoch(lastZxid: zxid, currentEpoch: 1), link: link)
    }

    @Test func `forceSnapshotSync sends a snapshot only to learners that are behind`() {
        var bench = leading { $0.forceSnapshotSync = true }
        #expect(
            synchronize(&bench, link: 19, from: zxid(1, 1)).first
                == .sendSnapshot(zxid(2, 0), LinkID(19)))
        #expect(
            synchronize(&bench, link: 20, from: zxid(2, 0)).first
                == .sendToLearner(.diff(zxid(2, 0)), LinkID(20)))
    }

    @Test func `an observer is disconnected while the limit on snapshot syncs is reached`() {
        var bench = leading {
            $0.forceSnapshotSync = true
            $0.maximumSnapSyncs = 1
            $0.maximumDiffSyncs = 1
        }
        #expect(
            synchronize(&bench, link: 19, from: zxid(1, 1)).first
                == .sendSnapshot(zxid(2, 0), LinkID(19)))
        let twentieth = synchronize(&bench, link: 20, from: zxid(1, 1))
        #expect(twentieth == [.disconnectLearner(LinkID(20))])
        #expect(
            synchronize(&bench, link: 21, from: zxid(2, 0)).first
                == .sendToLearner(.diff(zxid(2, 0)), LinkID(21)))
        bench.step(.learnerDrained(LinkID(19)))
        _ = bench.fromLearner(.ack(zxid(2, 0)), link: 19)
        #expect(
            synchronize(&bench, link: 22, from: zxid(1, 1)).first
                == .sendSnapshot(zxid(2, 0), LinkID(22)))
    }

    @Test func `an observer receives a transaction only once it is committed`() {
        var bench = leading()
        _ = bench.meet(9, link: 19, isObserver: true)
        _ = bench.fromLearner(.ackEpoch(lastZxid: zxid(1, 2), currentEpoch: 1), link: 19)
        _ = bench.fromLearner(.ack(zxid(2, 0)), link: 19)
        let next = proposal(zxid(2, 1))
        #expect(
            bench.step(.propose(next)) == [.append(next), .sendToLearner(.proposal(next), one)])
        bench.step(.persisted(next.zxid))
        let effects = bench.fromLearner(.ack(next.zxid), link: 10)
        #expect(
            effects.contains(.sendToLearner(.inform(next.zxid, next.bytes), LinkID(19))))
    }

    /// A learner that has come anew may have dropped what it had acknowledged.
    @Test func `an acknowledgement does not outlive its connection`() {
        var bench = leading()
        let next = proposal(zxid(2, 1))
        bench.step(.propose(next))
        _ = bench.fromLearner(.ack(next.zxid), link: 10)
        bench.step(.learnerLost(one))
        #expect(bench.step(.persisted(next.zxid)) == [])
    }

    @Test func `H.31: a sync is answered after earlier proposals are committed`() {
        var bench = leading()
        #expect(bench.step(.answerSync(one)) == [.sendToLearner(.sync, one)])
        let next = proposal(zxid(2, 1))
        bench.step(.propose(next))
        #expect(bench.step(.answerSync(one)) == [])
        bench.step(.persisted(next.zxid))
        #expect(
            bench.fromLearner(.ack(next.zxid), link: 10) == [
                .sendToLearner(.commit(next.zxid), one), .sendToLearner(.sync, one),
                .commit(upTo: next.zxid),
            ])
    }

    @Test func `a sync is answered before later proposals are committed`() {
        var bench = leading()
        let first = proposal(zxid(2, 1))
        let second = proposal(zxid(2, 2))
        bench.step(.propose(first))
        bench.step(.answerSync(one))
        bench.step(.propose(second))
        bench.step(.persisted(second.zxid))
        #expect(
            bench.fromLearner(.ack(second.zxid), link: 10) == [
                .sendToLearner(.commit(first.zxid), one), .sendToLearner(.sync, one),
                .sendToLearner(.commit(second.zxid), one), .commit(upTo: second.zxid),
            ])
    }

    @Test func `an observer's sync waits for a round that began after it, shared with other syncs`()
    {
        var bench = leading()
        let observer = LinkID(19)
        _ = synchronize(&bench, link: 19, from: zxid(1, 2))
        _ = bench.fromLearner(.ack(zxid(2, 0)), link: 19)
        let answer = QuorumPeer.Effect.sendToLearner(.sync, observer)
        #expect(bench.step(.answerSync(observer)) == [.sendToLearner(.confirm(round: 1), one)])
        #expect(bench.step(.answerSync(observer)) == [])
        #expect(bench.step(.answerSync(observer)) == [])
        #expect(!bench.fromLearner(.ping(zxid(2, 0), touched: []), link: 10).contains(answer))
        #expect(!bench.fromLearner(.ping(Zxid(round: 1), touched: []), link: 19).contains(answer))
        let first = bench.fromLearner(.ping(Zxid(round: 1), touched: []), link: 10)
        #expect(first.count { $0 == answer } == 1)
        #expect(first.contains(.sendToLearner(.confirm(round: 2), one)))
        #expect(!bench.fromLearner(.ping(Zxid(round: 1), touched: []), link: 10).contains(answer))
        #expect(
            bench.fromLearner(.ping(Zxid(round: 2), touched: []), link: 10).count { $0 == answer }
                == 2)
    }

    @Test(arguments: [1, 2])
    func `on a digest mismatch, the leader steps down only if a quorum differs`(differing: Int) {
        var bench = leading()
        _ = bench.meet(2, link: 11)
        _ = bench.fromLearner(.ackEpoch(lastZxid: zxid(1, 2), currentEpoch: 1), link: 11)
        _ = bench.fromLearner(.ack(zxid(2, 0)), link: 11)
        let links: [UInt64] = [10, 11]
        for link in links.prefix(differing) { _ = bench.fromLearner(.digestMismatch, link: link) }
        var effects: [QuorumPeer.Effect] = []
        for _ in 0..<12 {
            for link in links { _ = bench.fromLearner(.ping(zxid(2, 0), touched: []), link: link) }
            effects += bench.pass(50)
        }
        #expect(effects.contains(.sendToLearner(.digestMismatch, one)) == (differing == 1))
        #expect(!effects.contains(.sendToLearner(.digestMismatch, LinkID(11))))
        #expect(bench.peer.lastStepDownReason == (differing == 1 ? nil : .digestMismatch))
    }

    @Test func `a learner's request goes to the core, and the reply goes to the learner`() {
        var bench = leading()
        let message = LearnerMessage.revalidate(SessionID(5), timeoutMilliseconds: 100)
        #expect(
            bench.fromLearner(message, link: 10)
                == [.receivedFromLearner(message, ServerID(1), one)])
        let answer = LeaderMessage.revalidated(SessionID(5), isValid: true)
        #expect(bench.step(.answer(answer, one)) == [.sendToLearner(answer, one)])
    }

    /// Guards ZOOKEEPER-1277.
    @Test func `H.21: a leader steps down instead of using the last zxid of an epoch`() {
        var bench = leading()
        let last = Proposal(zxid: zxid(2, 0xffff_ffff), bytes: ByteBuffer())
        #expect(bench.step(.propose(last)) == [.disconnectLearners, .changed(.looking)])
        #expect(bench.peer.lastStepDownReason == .zxidsUsedUp)
    }

    @Test func `a leader without a quorum steps down`() {
        var bench = leading()
        bench.step(.learnerLost(one))
        let effects = bench.pass(50) + bench.pass(50)
        #expect(effects == [.disconnectLearners, .changed(.looking)])
        #expect(bench.peer.lastStepDownReason == .noQuorum)
        var lonely = elected()
        #expect(lonely.pass(1000) == [.disconnectLearners])
    }

    @Test func `H.59: a learner that is silent or does not acknowledge is disconnected`() {
        var bench = leading()
        bench.step(.propose(proposal(zxid(2, 1))))
        bench.step(.persisted(zxid(2, 1)))
        var effects: [QuorumPeer.Effect] = []
        for _ in 0..<11 {
            effects += bench.pass(50)
            _ = bench.fromLearner(.ping(.zero, touched: []), link: 10)
        }
        #expect(effects.contains(.disconnectLearner(one)))
        var silent = leading()
        // Another follower keeps the quorum.
        _ = silent.meet(2, link: 11)
        _ = silent.fromLearner(.ackEpoch(lastZxid: zxid(1, 2), currentEpoch: 1), link: 11)
        _ = silent.fromLearner(.ack(zxid(2, 0)), link: 11)
        effects = []
        for _ in 0..<21 {
            effects += silent.pass(50)
            _ = silent.fromLearner(.ping(zxid(2, 0), touched: []), link: 11)
        }
        #expect(effects.contains(.disconnectLearner(one)))
    }

    @Test func `a learner far behind gets a snapshot, then the outstanding proposals`() {
        var bench = leading { $0.historyLimit = 0 }
        let next = proposal(zxid(2, 1))
        bench.step(.propose(next))
        _ = bench.meet(2, link: 11)
        let late = LinkID(11)
        #expect(
            bench.fromLearner(.ackEpoch(lastZxid: .zero, currentEpoch: 0), link: 11) == [
                .readLog(from: .zero, through: zxid(1, 0), late)
            ])
        #expect(
            bench.step(.logRead(nil, late)) == [.sendSnapshot(zxid(2, 0), late), .awaitDrain(late)])
        #expect(
            bench.step(.learnerDrained(late)) == [
                .sendToLearner(.proposal(next), late), .sendToLearner(newLeader, late),
            ])
    }

    /// Proposals are 8 bytes each, so a batch has two of them, and the history in memory three.
    private func leadingInBatches() -> PeerBench {
        leading { ($0.batchByteLimit, $0.historyByteLimit) = (16, 24) }
    }

    private func commit(_ counters: ClosedRange<Int64>, on bench: inout PeerBench) {
        for counter in counters {
            let effects = bench.step(.propose(proposal(zxid(2, counter))))
            #expect(proposals(in: effects) == [], "nothing queues for a learner that is behind")
            bench.step(.persisted(zxid(2, counter)))
            _ = bench.fromLearner(.ack(zxid(2, counter)), link: 10)
        }
    }

    private func proposals(in effects: [QuorumPeer.Effect]) -> [UInt32] {
        effects.flatMap { effect -> [UInt32] in
            guard case .sendToLearner(let message, LinkID(11)) = effect else { return [] }
            return message.proposed.map(\.zxid.counter)
        }
    }

    @Test func `writes during a snapshot follow it in batches, first from the log`() {
        var bench = leadingInBatches()
        let late = LinkID(11)
        commit(1...1, on: &bench)
        _ = bench.meet(2, link: 11)
        _ = bench.fromLearner(.ackEpoch(lastZxid: .none, currentEpoch: 0), link: 11)
        commit(2...8, on: &bench)
        for first in [1, 3] as [Int64] {
            #expect(
                bench.step(.learnerDrained(late))
                    == [.readLog(from: zxid(2, first), through: zxid(2, 5), late)])
            let effects = bench.step(
                .logRead((first...first + 2).map { proposal(zxid(2, $0)) }, late))
            #expect(proposals(in: effects) == [UInt32(first) + 1, UInt32(first) + 2])
            #expect(effects.last == .awaitDrain(late))
        }
        #expect(proposals(in: bench.step(.learnerDrained(late))) == [6, 7])
        let last = bench.step(.learnerDrained(late))
        #expect(proposals(in: last) == [8] && last.last == .sendToLearner(newLeader, late))
        #expect(proposals(in: bench.step(.propose(proposal(zxid(2, 9))))) == [9])
    }

    @Test(arguments: [true, false])
    func `a learner times out only if the log read for it stalls`(isStalled: Bool) {
        var bench = leadingInBatches()
        let late = LinkID(11)
        commit(1...8, on: &bench)
        _ = bench.meet(2, link: 11)
        _ = bench.fromLearner(.ackEpoch(lastZxid: zxid(2, 1), currentEpoch: 2), link: 11)
        var effects: [QuorumPeer.Effect] = []
        for _ in 0..<bench.peer.maximumLearnerLag / 100 {
            if !isStalled { bench.step(.learnerProgressed(late)) }
            _ = bench.fromLearner(.ping(zxid(2, 8), touched: []), link: 10)
            effects += bench.pass(100)
        }
        #expect(bench.peer.lastStepDownReason == nil)
        #expect(effects.contains(.disconnectLearner(late)) == isStalled)
    }

    @Test func `a learner is disconnected if the log fails in the middle of its history`() {
        var bench = leadingInBatches()
        let late = LinkID(11)
        commit(1...8, on: &bench)
        _ = bench.meet(2, link: 11)
        _ = bench.fromLearner(.ackEpoch(lastZxid: zxid(2, 1), currentEpoch: 2), link: 11)
        let first = bench.step(.logRead((1...3).map { proposal(zxid(2, $0)) }, late))
        #expect(proposals(in: first) == [2, 3] && first.last == .awaitDrain(late))
        bench.step(.learnerDrained(late))
        #expect(bench.step(.logRead(nil, late)) == [.disconnectLearner(late)])
    }

    @Test func `a learner behind the in-memory history gets a diff from the log`() {
        var bench = leading {
            $0.historyLimit = 0
        }
        let next = proposal(zxid(2, 1))
        bench.step(.propose(next))
        bench.step(.persisted(next.zxid))
        _ = bench.fromLearner(.ack(next.zxid), link: 10)
        _ = bench.meet(2, link: 11)
        let late = LinkID(11)
        #expect(
            bench.fromLearner(.ackEpoch(lastZxid: zxid(1, 1), currentEpoch: 1), link: 11)
                == [.readLog(from: zxid(1, 1), through: next.zxid, late)])
        let log = [proposal(zxid(1, 1)), proposal(zxid(1, 2)), next]
        let effects = bench.step(.logRead(log, late))
        #expect(effects.first == .sendToLearner(.diff(next.zxid), late))
        #expect(effects.last == .sendToLearner(newLeader, late))
        #expect(effects.count == 6)
    }
}
