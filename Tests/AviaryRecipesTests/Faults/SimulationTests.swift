import Foundation
import TestSupport
import Testing

/// What recipes promise, in a world where a seed decides everything. It has a process of its own, since
/// it stands in for clocks and threads.
@Suite(.seeded, .serialized)
struct SimulationTests {
    /// 50 seeds of each recipe, or as many as `AVIARY_SEEDS` says. A seed that fails is printed, and fails again.
    @Test func `recipes keep their guarantees under random faults`() async throws {
        let count = ProcessInfo.processInfo.environment["AVIARY_SEEDS"] ?? "50"
        let (text, isWell) = try await simulate("--count", count)
        #expect(isWell, "\(text)")
        // These script a stop, a delay or a pause, in sessions of their own whose breaks are not counted.
        let scripted: Set<Substring> = [
            "slow-stop", "stuck-body", "stop-without-server", "renewed-service", "distant-reads",
            "frozen-server",
        ]
        let unbroken = text.split(separator: "\n").filter { !$0.contains(" breaks") }
        #expect(Set(unbroken.map { $0.prefix { $0 != ":" } }) == scripted, "\(text)")
        for fault in [
            "leader changes", "lost replies", "losses", "timeouts", "cancellations", "deletions",
            "restarts", "bodies failed", "nodes skipped",
        ] {
            #expect(text.contains(try Regex("[1-9][0-9]* \(fault)")), "no \(fault)")
        }
    }

    /// In this seed a reader reconnects in each of four read rounds, and the last one sees half a multi.
    @Test func `reconnects do not make a cache show half a transaction`() async throws {
        let (text, isWell) = try await simulate("group", "--seed", "506", "--count", "1")
        #expect(isWell, "\(text)")
    }

    @Test func `a seed leads to the same run each time`() async throws {
        let one = try await simulate("--seed", "7", "--count", "5")
        let other = try await simulate("--seed", "7", "--count", "5")
        #expect(one.text == other.text)
    }

    @Test(arguments: [
        ("loses-events", "lock", "waits for ever"), ("loses-events", "barrier", "waits for ever"),
        ("loses-events", "map", "waits for ever"),
        ("looks-once", "lock", "hold it together|holds after"),
        ("trusts-session", "lock", "hold it together"), ("has-no-line", "lock", "holds after"),
        ("leaves-node", "lock", "is left by a session that lives"),
        ("counts-short", "barrier", "enters with"), ("leaves-early", "barrier", "leaves after"),
        ("reads-before", "objects", "changes are there of"),
    ])
    func `injected bugs are found`(_ mistake: String, _ recipe: String, _ words: String)
        async throws
    {
        // A run stops at its first violation, and in seed 1 a short count shows when a member leaves.
        let (text, _) = try await simulate(
            recipe, "--mistake", mistake, "--seed", "2", "--count", "500")
        #expect(text.contains(try Regex(words)), "\(text)")
    }
}

@Suite(.unit)
struct SimulatedTimeTests {
    /// The scenarios of `Tests/RecipeSimulation/Scenarios`. A failure names the scenario and its seed.
    @Test func `timeouts, grace periods and TTLs hold in simulated time`() async throws {
        let (text, isWell) = try await simulate("--scenarios", "--count", "5")
        #expect(isWell, "\(text)")
    }
}

@Suite(.long)
struct SimulatedLinkTests {
    @Test func `a holder's reads pass on every link, within the manual's limits`() async throws {
        let (text, isWell) = try await simulate("--pacing")
        #expect(isWell, "\(text)")
    }
}

private let program = Bundle.main.executableURL?.deletingLastPathComponent()
    .appendingPathComponent("RecipeSimulation")

/// - Returns: what it printed, and whether nothing was violated.
private func simulate(_ words: String...) async throws -> (text: String, isWell: Bool) {
    let process = Process()
    process.executableURL = program
    process.arguments = words
    let file = FileManager.default.temporaryDirectory
        .appendingPathComponent("recipes-\(UUID().uuidString)")
    try Data().write(to: file)
    defer { try? FileManager.default.removeItem(at: file) }
    let output = try FileHandle(forWritingTo: file)
    process.standardOutput = output
    process.standardError = output
    // Nothing here waits on a thread that tasks of other tests need.
    try await withCheckedThrowingContinuation { continuation in
        process.terminationHandler = { _ in continuation.resume() }
        do { try process.run() } catch { continuation.resume(throwing: error) }
    }
    let text = try String(contentsOf: file, encoding: .utf8)
    try #require(process.terminationStatus < 2 && process.terminationReason == .exit, "\(text)")
    return (text, process.terminationStatus == 0)
}
