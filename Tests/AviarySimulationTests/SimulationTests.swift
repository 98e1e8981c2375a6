import AviarySimulation
import TestSupport
import Testing

@Suite(.long)
struct SimulationTests {
    @Test(arguments: [0, 60, 120] as [UInt64])
    func `random faults violate no invariant and reach all common cases`(first: UInt64) {
        var statistics = SimulationStatistics()
        for seed in first..<first + 60 {
            let outcome = Simulator(seed: seed).run()
            #expect(outcome.violation == nil, "seed \(seed)")
            if outcome.violation != nil { return }
            statistics.add(outcome.statistics)
        }
        // The runs are of use only if all of this happens in them.
        for count in SimulationStatistics.Count.allCases where !Self.isRare(count) {
            #expect(statistics[count] > 0, "\(count.name)")
        }
        // What the checkers excuse stays the exception.
        #expect(statistics[.historiesGivenUp] * 20 < statistics[.epochs])
        #expect(statistics[.lossesByRollback] <= statistics[.rollbacks])
        #expect(statistics[.commits] > 10_000)
        #expect(statistics[.epochs] > 200)
        #expect(statistics[.crashes] > 200)
        #expect(statistics[.snaps] > 50)
        #expect(statistics[.snapshotsWritten] > 500)
        #expect(statistics[.writesAnswered] > 5000)
        #expect(statistics[.readsAnswered] > 5000)
        #expect(statistics[.reconnections] > 200)
    }

    @Test func `the results of ClickHouse Keeper's requests match their model`() {
        var statistics = SimulationStatistics()
        for seed in stride(from: 100_000_000 as UInt64, to: 100_000_040, by: 2) {
            let outcome = Simulator(seed: seed).run()
            #expect(outcome.violation == nil, "seed \(seed)")
            statistics.add(outcome.statistics)
        }
        #expect(statistics[.keeperRequests] > 1000)
    }

    /// Scenarios see to what not every hundred seeds have.
    private static func isRare(_ count: SimulationStatistics.Count) -> Bool {
        let rare: [SimulationStatistics.Count] = [
            .readOnlySessions, .diskFaults, .endsWithoutList, .foreignDisks, .dataSetAside,
            .historiesGivenUp, .repairs, .interventions, .rollbacks, .lossesOfEveryCopy,
            .lossesToOtherHistories, .lossesByFounding, .lossesByRollback, .keeperRequests,
            .listsEdited, .tornBatches, .treesReloaded,
        ]
        return rare.contains(count)
    }

    /// Each of these has found a mistake once, with the settings that belong to its number now or
    /// with others: 5 that a leader out of zxids applied what it had not proposed, 225 that a
    /// leader gave a session away that it alone knew, 36941 that a server which hears others ask never
    /// repeats its vote, 1002290 and 1002648 that voters hold on to one that has another disk now,
    /// 3000708 and 3000811 that members wait for each other's part in a reconfiguration, 3002089 that one
    /// goes by a proposal that was cut off, 3002910 that an empty server counts for one that has been
    /// empty before, 8004376 that one with a part of an epoch does not tell of it; 4, 380, 2026, 2634 and
    /// 8013765 were the checkers'.
    @Test(
        arguments: [
            4, 5, 17, 35, 43, 137, 225, 380, 2026, 2634, 36941, 1_002_290, 1_002_648, 3_000_708,
            3_000_811, 3_002_089, 3_002_910, 8_004_376, 8_013_765, 7_001_103, 8_001_150, 8_001_342,
            9_002_896, 9_002_978, 9_003_872, 10_000_087, 10_001_629, 10_003_202, 10_003_615,
            11_001_384, 11_001_727, 12_004_786, 12_008_369, 12_008_998,
            13_000_092, 13_002_530, 13_006_485, 13_009_645, 13_013_935, 13_016_001, 13_016_357,
            13_016_889, 14_001_756, 15_001_271, 15_002_380, 16_000_521, 17_002_659, 18_005_953,
            19_002_997, 19_011_791, 19_012_466, 20_000_005, 20_000_544, 20_004_214, 21_000_175,
            21_009_145, 21_009_959, 21_014_339, 31_001_597, 31_001_684, 31_003_395, 32_000_723,
            41_001_331, 41_004_351, 41_012_790, 50_011_648, 51_012_304, 51_030_470, 51_030_553,
            51_032_394, 51_037_669, 51_038_468, 52_003_757, 52_007_067, 52_016_793, 53_000_923,
            53_001_171, 55_002_027, 56_014_040, 74_007_122, 74_013_101, 74_014_180,
            4956, 7253, 75_003_394, 75_004_067, 75_004_622, 75_019_181, 101_008_297,
            300_003_337, 400_008_407, 400_008_751, 400_009_203, 400_016_628, 400_017_304,
            770_003_964, 1_231_005_892, 1_231_008_988, 1_231_506_837, 1_231_507_082,
            1_231_507_186, 1_231_512_049,
        ] as [UInt64])
    func `a seed that once exposed a bug violates no invariant`(seed: UInt64) {
        #expect(Simulator(seed: seed).run().violation == nil)
    }

    @Test func `the same seed gives the same trace and statistics`() {
        for seed in 0..<6 as Range<UInt64> {
            let first = Simulator(seed: seed).run()
            let again = Simulator(seed: seed, journalLines: 10).run()
            #expect(first.trace == again.trace, "seed \(seed)")
            #expect(first.statistics == again.statistics, "seed \(seed)")
        }
        #expect(Simulator(seed: 0).run().trace != Simulator(seed: 1).run().trace)
    }

    /// The checkers are tested themselves: a mistake that they are for must be found. Only a scenario
    /// makes sessions end with more ephemerals than a server reads, and a log with a hole at the end
    /// of an epoch is read in one of some thousand runs; scenarios find these two. Only a scenario loses
    /// a disk while lists are edited.
    @Test(
        arguments: Sabotage.allCases.filter {
            ![.listsAllEphemerals, .keepsOldLog, .forgetsLeaderList].contains($0)
        })
    func `an injected bug is detected within 1,000 seeds`(sabotage: Sabotage) throws {
        let found = try #require(
            (0..<1000 as Range<UInt64>).first { seed in
                Simulator(seed: seed, sabotage: sabotage).run().violation != nil
            })
        // The same seed without the mistake is fine, so it was that mistake that was found.
        #expect(Simulator(seed: found).run().violation == nil)
    }

    @Test func `a failed run reports its last events`() {
        let outcome = Simulator(seed: 0, sabotage: .acknowledgesEarly, journalLines: 20).run()
        #expect(outcome.violation != nil)
        #expect(outcome.lastEvents.count == 20)
    }
}
