import AviarySimulation
import TestSupport
import Testing
import Zab

/// Faults that are aimed at the steps of the protocol. `Scripts/campaign seeds --search` runs many more.
@Suite(.seeded)
struct SearchTests {
    @Test func `aimed faults violate no invariant, and meet every stage`() {
        var coverage = SearchCoverage()
        for seed in 0..<100 as Range<UInt64> {
            let outcome = Simulator(seed: seed, searches: true).run()
            #expect(outcome.violation == nil, "seed \(seed)")
            coverage.add(outcome.coverage)
        }
        for stage in MemberStage.allCases {
            #expect(SearchFault.allCases.contains { coverage[$0, stage] > 0 }, "\(stage)")
        }
        for fault in SearchFault.allCases {
            #expect(MemberStage.allCases.contains { coverage[fault, $0] > 0 }, "\(fault)")
        }
    }

    /// A change of the search or of the protocol can move these runs. To find a new seed, run
    /// `aviary simulate --search --sabotage MISTAKE --until 30m`.
    @Test(
        arguments: [(.ignoresSnapshotList, 3_100_000_802), (.ignoresAnnouncedList, 3_100_000_732)]
            as [(Sabotage, UInt64)])
    func `the search finds a member list that a catch-up has hidden`(bug: Sabotage, seed: UInt64) {
        #expect(Simulator(seed: seed, searches: true, sabotage: bug).run().violation != nil)
        #expect(Simulator(seed: seed, searches: true).run().violation == nil)
    }

    /// An observer enters an epoch that is never established, and the cut-off leader of the epoch before proposes it as a voter.
    /// The observer lacks that proposal with the first seed, and has it with the second.
    @Test(arguments: [2_800_097_399, 163_768_695] as [UInt64])
    func `an ensemble recovers although a proposed voter has the latest epoch`(seed: UInt64) {
        #expect(Simulator(seed: seed, searches: true).run().violation == nil)
    }

    @Test func `the same seed gives the same search`() {
        for seed in 0..<3 as Range<UInt64> {
            let first = Simulator(seed: seed, searches: true).run()
            let again = Simulator(seed: seed, searches: true, journalLines: 10).run()
            #expect(first.trace == again.trace && first.coverage == again.coverage, "seed \(seed)")
        }
    }

    @Test func `a pair is unreached until a fault has met that stage`() {
        var coverage = SearchCoverage()
        coverage[.split, .truncating] = 1
        #expect(
            coverage.unreached.count == SearchFault.allCases.count * MemberStage.allCases.count - 1)
        #expect(!coverage.unreached.contains { $0 == (.split, .truncating) })
    }
}
