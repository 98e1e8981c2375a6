import Foundation
import TestSupport
import Testing

/// Random mixes of clients against one core that is short of memory.
@Suite(.seeded)
struct MemorySimulationTests {
    /// 100 seeds, or as many as `AVIARY_SEEDS` says.
    private static let count =
        ProcessInfo.processInfo.environment["AVIARY_SEEDS"].flatMap(UInt64.init) ?? 100

    @Test func `a server stays within its limit, and harms no client needlessly`() {
        MemorySimulation.check(seeds: 0..<Self.count)
    }
}

@Suite(.long)
struct LongMemorySimulationTests {
    @Test func `the rest of a thousand mixes keep the same promises`() {
        MemorySimulation.check(seeds: 100..<1000)
    }
}

extension MemorySimulation {
    fileprivate static func check(seeds: Range<UInt64>) {
        var cases: Set<Case> = []
        for seed in seeds {
            let simulation = MemorySimulation(seed: seed)
            #expect(throws: Never.self, "seed \(seed)") { try simulation.run() }
            cases.formUnion(simulation.cases)
        }
        // Few mixes fill the tree's memory before its share.
        let rare: [Case] = seeds.count < 500 ? [.refusedGrowth] : []
        #expect(Case.allCases.filter { !cases.contains($0) && !rare.contains($0) } == [])
    }
}
