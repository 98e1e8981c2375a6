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
            if case .writesMayBeLost = $0 { true } else { false }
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

    @Test func `a server that was alone reports no loss when it grows`() throws {
        var recovered = QuorumPeer.Recovered(lastZxid: zxid(5, 7))
        (recovered.acceptedEpoch, recovered.currentEpoch) = (5, 5)
        (recovered.summary, recovered.wasAlone) = (.complete(), true)
        var bench = PeerBench(3, recovered: recovered)
        bench.step(.started)
        #expect(try elect(&bench, with: [1: .empty, 2: .empty]) == (false, 0))
        let effects = bench.ordered
        #expect(effects.contains(.finishRecovery))
    }

    @Test func `no random nonce looks like a mark`() {
        let mark = Lineage.Epoch.nonce(7 << 32, followsLoss: true)
        #expect(Lineage.Epoch(number: 1, nonce: mark, base: .zero).followsLoss)
        #expect(
            !Lineage.Epoch(number: 1, nonce: Lineage.Epoch.nonce(mark), base: .zero).followsLoss)
    }
}
