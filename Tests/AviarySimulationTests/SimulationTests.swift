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

    /// Expects no violation from these seeds, and returns the sum of their statistics.
    private func check(seeds: StrideTo<UInt64>) -> SimulationStatistics {
        var statistics = SimulationStatistics()
        for seed in seeds {
            let outcome = Simulator(seed: seed).run()
            #expect(outcome.violation == nil, "seed \(seed)")
            statistics.add(outcome.statistics)
        }
        return statistics
    }

    @Test func `the results of ClickHouse Keeper's requests match their model`() {
        let statistics = check(seeds: stride(from: 100_000_000, to: 100_000_040, by: 2))
        #expect(statistics[.keeperRequests] > 1000)
    }

    @Test func `runs with the isolation keys inherit ACLs, and refuse takeovers`() {
        let statistics = check(seeds: stride(from: 100_000_012, to: 100_000_124, by: 14))
        #expect(statistics[.aclsInherited] > 20)
        #expect(statistics[.takeoversRefused] > 0)
    }

    @Test func `members enforce the settings that clients change through faults`() {
        let statistics = check(seeds: stride(from: 100_000_019, to: 100_000_103, by: 14))
        #expect(statistics[.settingsApplied] > 20)
    }

    @Test func `a lineage that the leader has lost hides no missing log on a follower`() {
        #expect(Simulator(seed: 300_005_695).run().violation == nil)
    }

    /// Scenarios see to what not every hundred seeds have.
    private static func isRare(_ count: SimulationStatistics.Count) -> Bool {
        let rare: [SimulationStatistics.Count] = [
            .readOnlySessions, .diskFaults, .endsWithoutList, .foreignDisks, .dataSetAside,
            .historiesGivenUp, .repairs, .interventions, .rollbacks, .lossesOfEveryCopy,
            .lossesToOtherHistories, .lossesByFounding, .lossesByRollback, .keeperRequests,
            .listsEdited, .treesReloaded, .writesBesideSlowDisk, .sessionsEndedByLoss,
        ]
        return rare.contains(count)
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
    /// a disk while lists are edited, or times the reconnection of a local session. Only the search
    /// interrupts a catch-up right after a reconfiguration.
    @Test(
        arguments: Sabotage.allCases.filter {
            ![
                .listsAllEphemerals, .keepsOldLog, .forgetsLeaderList, .holdsLocalWrites,
                .handsOverBlindly, .drainsWithoutReplies, .dialsSilentMasters, .forgetsLosses,
                .ignoresSnapshotList, .ignoresAnnouncedList,
            ].contains($0)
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
