import TestSupport
import Testing

/// Slow, stalling, silent and send-before-read clients of several tenants, against one core.
@Suite(.seeded)
struct FlowSimulationTests {
    private static let seeds: Range<UInt64> = 0..<24

    @Test func `flow control invariants hold for every kind of simulated client`() {
        var cases: Set<FlowSimulation.Case> = []
        for seed in Self.seeds {
            let simulation = FlowSimulation(seed: seed)
            #expect(throws: Never.self, "seed \(seed)") { try simulation.run() }
            cases.formUnion(simulation.cases)
        }
        #expect(FlowSimulation.Case.allCases.filter { !cases.contains($0) } == [])
    }
}
