import AviarySimulation
import Foundation
import TestSupport
import Testing

@Suite(.long)
struct ScenarioTests {
    private static let directory = URL(filePath: #filePath).deletingLastPathComponent()
        .appending(path: "Scenarios")

    private static var files: [String] {
        let files = try? FileManager.default.contentsOfDirectory(atPath: directory.path)
        return (files ?? []).filter { $0.hasSuffix(".txt") }.sorted()
    }

    private static func scenario(_ file: String) throws -> Scenario {
        let url = directory.appending(path: file)
        return try Scenario(String(decoding: Data(contentsOf: url), as: UTF8.self))
    }

    @Test func `the scenario files are found`() {
        #expect(Self.files.count >= 13)
    }

    /// But for two, which are about the checkers alone, and two that `SearchTests` finds. A scenario's
    /// faults fall at fixed times, and cannot hit one step of a handshake.
    @Test func `every injected server bug has a scenario`() throws {
        let found = try Set(Self.files.compactMap { try Self.scenario($0).breaks })
        let others: Set<Sabotage> = [
            .acknowledgesEarly, .commitsOutOfOrder, .ignoresSnapshotList, .ignoresAnnouncedList,
        ]
        #expect(found == Set(Sabotage.allCases).subtracting(others))
    }

    @Test(arguments: files)
    func `a scenario reaches its expected cases without a violation`(file: String) throws {
        let scenario = try Self.scenario(file)
        var statistics = SimulationStatistics()
        for seed in scenario.seeds {
            let outcome = Simulator(seed: seed, scenario: scenario).run()
            #expect(outcome.violation == nil, "seed \(seed)")
            statistics.add(outcome.statistics)
        }
        for count in scenario.expected { #expect(statistics[count] > 0, "\(count.name)") }
    }

    /// On a server without the repair that the scenario guards, it fails.
    @Test(arguments: files)
    func `a scenario fails when its bug is injected`(file: String) throws {
        let scenario = try Self.scenario(file)
        guard let bug = scenario.breaks else { return }
        #expect(
            scenario.seeds.contains { seed in
                let run = Simulator(seed: seed, scenario: scenario, sabotage: bug).run()
                return run.violation != nil
            })
    }

    @Test(arguments: [
        "sets voters 3", "set voters 0", "set voters", "set nothing 1", "set readsLog 2",
        "seeds 3 3", "seeds a 3", "at 5 crash", "at 5 crash nobody", "at x power",
        "at 5 pause 1 for", "at 5 cut 1 0 for 3", "at 5 cut leader 1 for 3", "expect wonders",
        "breaks everything", "set grouping 1", "at 5 reconfigure 1,x", "at 5 block 1 0 for 3",
    ])
    func `an invalid line is reported with its number and text`(line: String) {
        #expect(throws: Scenario.ParseError(line: 2, message: "\"\(line)\" is not understood")) {
            try Scenario("# Guards nothing.\n\(line)\n")
        }
    }
}
