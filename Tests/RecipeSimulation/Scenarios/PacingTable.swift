import AviaryClient
import AviaryRecipes

/// A lock holder reads one mix of sizes over each kind of link. A change that helps narrow links tends to
/// hurt distant ones, and the other way round, so judge it by all cells.
struct PacingTable: Sendable {
    private enum Reading {
        case pipelined
        /// One read every 10 ms, as from independent handlers.
        case steady
        case cache
        case listing
    }

    private static let megabits = [5, 20, 100, 1000]
    private static let roundTripMilliseconds = [0, 10, 40, 70, 250]
    private static let (small, medium, large) = (100, 20_000, 900_000)

    private let name: String
    private let sizes: [Int]
    private let reading: Reading
    private let hasRequestTimeout: Bool
    /// The cells that may fail. Locks.md states each of these limits.
    private let isBeyondLimit: @Sendable (_ megabits: Int, _ milliseconds: Int) -> Bool

    static let scenarios = [
        PacingTable("small", [200: small]),
        PacingTable("many-small", [3000: small]),
        PacingTable("small-with-timeout", [300: small], hasRequestTimeout: true),
        PacingTable("steady-with-timeout", [300: small], .steady, hasRequestTimeout: true),
        PacingTable("medium", [400: medium]),
        PacingTable("large", [20: large]),
        PacingTable("large-then-small", [20: large, 200: small]),
        PacingTable("one-small-then-large", [1: small, 20: large]) { $0 <= 20 && $1 >= 50 },
        PacingTable("few-small-then-large", [5: small, 20: large]) {
            $0 <= 5 || $0 <= 20 && $1 >= 50
        },
        PacingTable("small-then-large", [200: small, 20: large]) { megabits, _ in megabits <= 20 },
        PacingTable("small-then-medium", [20: small, 400: medium]) { $0 <= 5 && $1 >= 50 },
        PacingTable("mixed-cache", [50: small, 6: large], .cache),
        PacingTable("mixed-listing", [50: small, 6: large], .listing),
    ].map { table in
        Recipe(name: "pacing-\(table.name)", faults: .scripted, memberCount: 1, body: table.run)
    }

    /// - Parameter runs: the number and the size of the values, in the order of reading.
    private init(
        _ name: String, _ runs: KeyValuePairs<Int, Int>, _ reading: Reading = .pipelined,
        hasRequestTimeout: Bool = false,
        isBeyondLimit: @escaping @Sendable (Int, Int) -> Bool = { _, _ in false }
    ) {
        self.name = name
        sizes = runs.flatMap { repeatElement($0.value, count: $0.key) }
        self.reading = reading
        self.hasRequestTimeout = hasRequestTimeout
        self.isBeyondLimit = isBeyondLimit
    }

    /// Plain reads of one size share a node.
    private var paths: [Path] {
        let isFolder = reading == .cache || reading == .listing
        return sizes.enumerated().map { "/files" / "\(isFolder ? 1000 + $0 : $1)" }
    }

    private func run(_ trial: Trial) async throws {
        try await trial.asOperator { zk in
            try await zk.create("/files")
            var created: Set<Path> = []
            for (path, size) in zip(paths, sizes) where created.insert(path).inserted {
                try await zk.create(path, [UInt8](repeating: 0, count: size))
            }
        }
        var failures: [String] = []
        show(name, Self.roundTripMilliseconds.map { "\($0) ms" })
        for megabits in Self.megabits {
            var row: [String] = []
            for milliseconds in Self.roundTripMilliseconds {
                let (text, passes) = await cell(megabits, .milliseconds(milliseconds), trial)
                row.append(text)
                if !passes, !isBeyondLimit(megabits, milliseconds) {
                    failures.append("\(megabits) Mbit/s, \(milliseconds) ms: \(text)")
                }
            }
            show("\(megabits) Mbit/s", row)
        }
        trial.expect(failures.isEmpty, failures.joined(separator: "; "))
    }

    /// A cell passes if the lock is kept, every read succeeds, and pacing costs little time.
    private func cell(_ megabits: Int, _ roundTrip: Duration, _ trial: Trial) async
        -> (text: String, passes: Bool)
    {
        let bytesPerSecond = megabits * 125_000
        (trial.delays[0], trial.bytesPerSecond[0]) = (roundTrip, bytesPerSecond)
        var configuration = trial.defaultConfiguration(of: 0)
        if hasRequestTimeout { configuration.requestTimeout = roundTrip * 2 + .milliseconds(110) }
        do {
            let time = try await ZooKeeper.withSession(Trial.servers, configuration: configuration)
            { zk in
                try await zk.waitUntilConnected()
                return try await Lock(zk, at: "/locks/\(zk.sessionID)").withLock { _ in
                    try await Task.sleep(for: .milliseconds(300))
                    let start = ContinuousClock.now
                    try await read(zk)
                    return ContinuousClock.now - start
                }
            }
            let isPrompt = time < timeLimit(bytesPerSecond, roundTrip)
            return ("\(isPrompt ? "" : "slow ")\(Int(time / .milliseconds(1)))", isPrompt)
        } catch RecipeError.lockLost {
            return ("lock lost", false)
        } catch {
            return ((error as? ClientError).map { "\($0.code)" } ?? "\(error)", false)
        }
    }

    private func timeLimit(_ bytesPerSecond: Int, _ roundTrip: Duration) -> Duration {
        let headerBytes = 100
        let transfer = Duration.seconds(sizes.reduce(0) { $0 + $1 + headerBytes }) / bytesPerSecond
        let unpaced = reading == .steady ? .milliseconds(10) * sizes.count : transfer
        let roundTrips = sizes.allSatisfy { $0 == Self.small } ? 4 : 16
        return unpaced * 1.25 + roundTrip * roundTrips + .milliseconds(500)
    }

    private func read(_ zk: ZooKeeper) async throws {
        switch reading {
        case .cache: try await TreeCache.withCache(zk, of: "/files") { _ in }
        case .listing: _ = try await zk.getChildrenWithData("/files")
        case .pipelined, .steady:
            var reads: [Pending<NodeData>] = []
            for path in paths {
                reads.append(zk.submit(.getData(path)))
                if reading == .steady { try await Task.sleep(for: .milliseconds(10)) }
            }
            for read in reads { _ = try await read.value }
        }
    }

    private func show(_ title: String, _ cells: [String]) {
        func padded(_ text: String, _ width: Int) -> String {
            String(repeating: " ", count: max(1, width - text.count)) + text
        }
        print(padded(title, 22) + cells.map { padded($0, 12) }.joined())
    }
}
