import Foundation
import TestSupport
import Testing

@testable import AviaryClient

/// Sessions against faults of network, clocks and server that follow from a seed.
@Suite(.seeded)
struct SimulationTests {
    /// More with `AVIARY_CLIENT_SEEDS`; a seed that fails is printed, and fails again.
    private static var seeds: ClosedRange<UInt64> {
        let asked = ProcessInfo.processInfo.environment["AVIARY_CLIENT_SEEDS"].flatMap(UInt64.init)
        return 1...(asked ?? 200)
    }

    /// On a thread of its own: other tests wait for those that tasks have.
    @Test func `simulated faults lose no request or watch and reorder nothing`() async {
        let (violation, counts) = await withCheckedContinuation { continuation in
            Thread.detachNewThread { continuation.resume(returning: Self.run()) }
        }
        #expect(violation == nil)
        for what in ["replies", "failures", "events", "connections", "expiries", "cuts"] {
            #expect(counts[what, default: 0] > 0, "the simulation is about \(what)")
        }
    }

    /// - Returns: the first violation with its seed, and how often each thing happened.
    private static func run() -> (violation: String?, counts: [String: Int]) {
        var counts: [String: Int] = [:]
        for seed in seeds {
            let world = SimulatedWorld(seed: seed)
            let violation = world.run()
            counts.merge(world.counts) { $0 + $1 }
            if let violation { return ("seed \(seed): \(violation)", counts) }
        }
        return (nil, counts)
    }

    @Test func `a seed leads to the same run each time`() {
        let (one, other) = (SimulatedWorld(seed: 77), SimulatedWorld(seed: 77))
        #expect(one.run() == other.run())
        #expect(one.counts == other.counts && one.now == other.now)
    }
}
