import AviaryWire
import TestSupport
import Testing

@testable import Zab

/// Rule 10: which epochs are marked as following a loss.
@Suite(.unit)
struct LossRuleTests {
    /// Server 3 begins an epoch with these voters.
    ///
    /// - Returns: whether it reports a loss, and the latest marked epoch of its new lineage.
    private func elect(_ bench: inout PeerBench, with voters: [Int64: LogSummary]) throws -> (
        reports: Bool, lossEpoch: Int64
    ) {
        let voters = voters.sorted { $0.key < $1.key }
        let own = bench.peer.summary
        for (voter, summary) in voters { bench.hear(voter, summary, for: (3, own), round: 1) }
        _ = bench.pass(200)
        for (voter, summary) in voters { bench.introduce(voter, summary) }
        let reports = bench.reports.contains {
            switch $0 {
            case .writesMayBeLost, .quorumLeftOut: true
            default: false
            }
        }

        bench.step(.epochsSaved)
        for (voter, summary) in voters { bench.promise(link: UInt64(voter), summary) }
        let saved = bench.savedSummary
        return (reports, try #require(saved).lineage.lossEpoch)
    }

    /// A voter that has entered epoch 8, which followed a loss and has no transactions.
    private var marked: LogSummary {
        var summary = LogSummary.complete()
        summary.lineage.enter(
            8, nonce: Lineage.Epoch.nonce(.max, followsLoss: true), after: summary.last)
        return summary
    }

    @Test func `a best survivor marks its epoch`() throws {
        var bench = PeerBench(3, with: .complete())
        #expect(try elect(&bench, with: [1: .empty, 2: .empty]) == (true, PeerBench.clockEpoch))
    }

    @Test func `an ordinary election marks nothing`() throws {
        var bench = PeerBench(3, with: .complete())
        #expect(try elect(&bench, with: [2: .complete()]) == (false, 0))
    }

    @Test func `a later leader keeps the mark, and adds none`() throws {
        var bench = PeerBench(3, with: marked)
        #expect(try elect(&bench, with: [2: marked]) == (false, 8))
    }

    @Test func `a leader that has missed the marked epoch marks its own`() throws {
        var bench = PeerBench(3, with: .complete())
        #expect(try elect(&bench, with: [2: marked]) == (false, 9))
    }

    @Test(arguments: [(Int64(7), Int64(6)), (1, 0)])
    func `a lost voter causes a mark only if it was removed`(lost: Int64, lossEpoch: Int64) throws {
        var own = LogSummary.complete()
        own.lostVoters = servers(lost)
        var bench = PeerBench(3, with: own)
        #expect(try elect(&bench, with: [2: .complete()]) == (false, lossEpoch))
    }

    // MARK: Growth

    /// A complete voter whose last leader had these voters.
    private func following(_ voters: Int64...) -> LogSummary {
        var summary = LogSummary.complete()
        summary.leaderVoters = voters.map { ServerID($0) }
        return summary
    }

    @Test func `a server that was alone stays so until an epoch is established`() throws {
        var bench = PeerBench(3, with: following(3))
        #expect(try elect(&bench, with: [1: .empty, 2: .empty]) == (false, 0))
        bench.step(.epochsSaved)
        #expect(bench.peer.summary.leaderVoters == servers(3))

        bench.step(.learnerDrained(LinkID(1)))
        _ = bench.fromLearner(.ack(Zxid(epoch: PeerBench.clockEpoch)), link: 1)
        #expect(bench.peer.role == .leading)
        #expect(bench.ordered.contains(.saveLeaderVoters(servers(1, 2, 3))))
    }

    @Test(arguments: [(zxid(5, 7), false), (zxid(5, 8), true)])
    func `a newcomer that leads an interrupted growth reports a loss only if it has more`(
        last: Zxid, isLoss: Bool
    ) throws {
        var own = LogSummary.complete(upTo: last)
        own.leaderVoters = servers(1, 2, 3, 4, 5)
        var bench = PeerBench(3, of: 5, with: own)
        let voters: [Int64: LogSummary] = [1: following(1), 2: .empty, 4: .empty, 5: .empty]
        #expect(try elect(&bench, with: voters).reports == isLoss)
    }

    // MARK: Edits

    @Test func `an edit that leaves out a quorum of the last leader's voters is a loss`() throws {
        let survivor = following(1, 2, 3, 4, 5)
        var bench = PeerBench(3, with: survivor)
        #expect(try elect(&bench, with: [2: survivor]) == (true, PeerBench.clockEpoch))
    }

    @Test func `a leader waits for a voter that has elected it, and would prevent a loss`() throws {
        let survivor = following(1, 2, 3, 4, 5)
        var bench = PeerBench(3, with: survivor)
        #expect(try elect(&bench, with: [1: survivor, 2: survivor]) == (false, 0))
    }

    @Test func `that wait ends when the voter is gone`() {
        let survivor = following(1, 2, 3, 4, 5)
        var bench = PeerBench(3, with: survivor)
        bench.win(as: 3, with: [1: survivor, 2: survivor])
        bench.introduce(2, survivor)
        #expect(bench.invited == [])

        bench.step(.voterLost(ServerID(1)))
        _ = bench.pass(100)
        #expect(bench.reports == [.quorumLeftOut(after: zxid(5, 7), servers(1, 4, 5))])
    }

    @Test func `a voter that was down during several edits causes no loss`() throws {
        var current = LogSummary.complete(upTo: zxid(6, 1))
        current.leaderVoters = servers(1, 2, 3)
        let attendance = Attendance(
            [(ServerID(1), following(1, 8, 9)), (ServerID(3), current)],
            in: QuorumVerifier(majorityOf: servers(1, 2, 3)), isStatic: true,
            leaderList: QuorumVerifier(majorityOf: servers(1, 8, 9)))
        #expect(attendance.basis(mayFound: false) == .quorum)
    }

    /// Every edit among five servers, with every set of complete voters and of empty ones.
    @Test func `an edit is a loss exactly if some quorum of before has no voter that vouches`() {
        func ids(_ mask: Int) -> [ServerID] {
            (0..<5).filter { mask >> $0 & 1 == 1 }.map { ServerID(Int64($0 + 1)) }
        }
        func subsets(of mask: Int) -> [Int] { (0...mask).filter { $0 & ~mask == 0 } }
        func isMajority(_ part: Int, of whole: Int) -> Bool {
            2 * (part & whole).nonzeroBitCount > whole.nonzeroBitCount
        }

        for (before, after) in (1..<32).flatMap({ before in (1..<32).map { (before, $0) } }) {
            var voter = LogSummary.complete()
            voter.leaderVoters = ids(before)
            for complete in subsets(of: after) where isMajority(complete, of: after) {
                let present = ids(after).map { ($0, ids(complete).contains($0) ? voter : .empty) }
                let basis = Attendance(present, in: .init(majorityOf: ids(after)), isStatic: true)
                    .basis(mayFound: false)

                let mayLose = subsets(of: before).contains {
                    isMajority($0, of: before) && $0 & complete == 0
                }
                let isOneVoter = (before ^ after).nonzeroBitCount <= 1
                guard basis != (mayLose ? .editedList : .quorum) || mayLose && isOneVoter else {
                    continue
                }
                Issue.record("from \(ids(before)) to \(ids(after)), with \(ids(complete))")
                return
            }
        }
    }

    @Test func `a small quorum of groups is no loss after a voter was added`() {
        let groups = [[1, 2, 3], [4, 5, 6], [7, 8, 9, 10]].map { (ids: [Int64]) in
            QuorumVerifier.Group(ids.map { .init(ServerID($0)) })
        }
        let voter = following(1, 2, 3, 4, 5, 6, 7, 8, 9)
        let attendance = Attendance(
            servers(1, 2, 4, 5).map { ($0, voter) }, in: QuorumVerifier(groups: groups),
            isStatic: true)
        #expect(attendance.basis(mayFound: false) == .quorum)
    }

    @Test func `no random nonce looks like a mark`() {
        let mark = Lineage.Epoch.nonce(7 << 32, followsLoss: true)
        #expect(Lineage.Epoch(number: 1, nonce: mark, base: .zero).followsLoss)
        #expect(
            !Lineage.Epoch(number: 1, nonce: Lineage.Epoch.nonce(mark), base: .zero).followsLoss)
    }
}
