import Foundation
import Testing

/// The kind of a suite, which decides whether it runs, and beside which others. Every top-level
/// suite has one: `@Suite(.unit)`.
///
/// `AVIARY_TIERS` lists the tiers to run; the default is `unit,sessions`. Suites of different tiers
/// never run at the same time, because tests that compute keep all threads busy, and sessions would
/// expire beside them.
package struct Tier: SuiteTrait, TestScoping, Hashable {
    fileprivate let name: String
    /// How many suites of this tier may run at once.
    fileprivate var width = Int.max

    private static let selected =
        (ProcessInfo.processInfo.environment["AVIARY_TIERS"] ?? "unit,sessions")
        .split(separator: ",").map(String.init)

    package func prepare(for test: Test) async throws {
        try await ConditionTrait.enabled(
            if: Self.selected.contains(name), "\(name) is not in AVIARY_TIERS"
        )
        .prepare(for: test)
    }

    @concurrent
    package func provideScope(
        for test: Test, testCase: Test.Case?,
        performing function: @concurrent @Sendable () async throws -> Void
    ) async throws {
        await Gate.shared.enter(self)
        do {
            try await function()
        } catch {
            await Gate.shared.leave()
            throw error
        }
        await Gate.shared.leave()
    }
}

extension Trait where Self == Tier {
    /// Tests that do not depend on the clock.
    package static var unit: Self { Tier(name: "unit") }
    /// Tests with real servers, sockets or timers.
    package static var sessions: Self { Tier(name: "sessions", width: 8) }
    /// Searches through many seeds that take seconds in an optimized build.
    package static var seeded: Self { Tier(name: "seeded") }
    /// Searches that take minutes.
    package static var long: Self { Tier(name: "long") }
}

/// Admits the suites of one tier at a time.
private actor Gate {
    static let shared = Gate()

    private var running: [Tier] = []
    private var waiting: [(tier: Tier, continuation: CheckedContinuation<Void, Never>)] = []

    func enter(_ tier: Tier) async {
        await withCheckedContinuation {
            waiting.append((tier, $0))
            admit()
        }
    }

    func leave() {
        running.removeLast()
        admit()
    }

    private func admit() {
        while let tier = running.first ?? waiting.first?.tier, running.count < tier.width,
            let index = waiting.firstIndex(where: { $0.tier == tier })
        {
            running.append(tier)
            waiting.remove(at: index).continuation.resume()
        }
    }
}
