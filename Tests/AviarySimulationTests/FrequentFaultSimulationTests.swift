import AviaryCore
import TestSupport
import Testing

@testable import AviarySimulation

/// Faults follow each other faster than in ordinary seeds, so that they interrupt elections and
/// synchronization. No disk is lost, so the checkers excuse no lost transaction.
@Suite(.long)
struct FrequentFaultSimulationTests {
    @Test(arguments: [0, 125, 250, 375] as [UInt64])
    func `frequent crashes and partitions lose no commit, and all members converge`(
        first: UInt64
    ) throws {
        var statistics = SimulationStatistics()
        for seed in first..<first + 125 {
            // Without the disk bypass, the checker also requires each commit on the leader's disk.
            let outcome = try run(seed, sabotage: seed % 2 == 1 ? .waitsForOwnDisk : nil)
            try #require(outcome.violation == nil, "seed \(seed)")
            #expect(outcome.statistics[.commits] > 20, "seed \(seed)")
            #expect(outcome.statistics[.historiesGivenUp] == 0, "seed \(seed)")
            statistics.add(outcome.statistics)
        }
        for count: SimulationStatistics.Count in [.diffs, .truncations, .snaps, .logsRead] {
            #expect(statistics[count] > 0, "\(count.name)")
        }
    }

    @Test func `acknowledging before the log is synced is detected in most runs`() throws {
        let detected = try (0..<20).count {
            try run($0, sabotage: .acknowledgesEarly).violation != nil
        }
        #expect(detected >= 15)
    }

    /// Runs eight seconds with faults, and at least eight without.
    private func run(_ seed: UInt64, sabotage: Sabotage?) throws -> SimulationOutcome {
        var random = SeededRandom(seed: seed + 1000)
        func pick(_ values: Int...) -> Int { values[random.below(values.count)] }
        let faultGap = pick(40_000, 150_000, 450_000)
        let scenario = try Scenario(
            """
            set voters \(pick(3, 3, 5))
            set observers \(pick(0, 1))
            set tickMilliseconds 100
            set initLimit 10
            set syncLimit 5
            set sessionTicks 16
            set faultTicks 80
            set calmTicks 80
            set faultGapMicroseconds \(faultGap)
            set faultLengthMicroseconds \(4 * faultGap)
            set linkDelayMicroseconds \(pick(3000, 10_000, 60_000))
            set diskDelayMicroseconds \(pick(3000, 8000, 40_000))
            set thinkTimeMicroseconds 80000
            set pipelineDepth 4
            set historyLimit \(1 + random.below(20))
            set batchBytes \(pick(400, 2 << 20, 2 << 20))
            set losesDisks 0
            set localSessions 0
            set leaderServes 1
            set grows 0
            set reconfigures 0
            """)
        return Simulator(seed: seed, scenario: scenario, sabotage: sabotage).run()
    }
}
