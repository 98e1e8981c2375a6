import AviaryClient
import AviaryCore
import AviaryRecipes
import AviaryTesting
import Foundation
import TestSupport
import Testing

/// Three members that work below one node, while their connections break and their sessions end. What they
/// do, and what breaks when, follows from a seed; how they take turns does not.
struct Trial: Sendable {
    static let memberCount = 3

    let server: TestingServer
    let seed: UInt64
    private let random: Kept<SeededRandom>
    private let faultsLeft: Kept<Int>
    /// Members whose session was ended before its time, and who cannot know yet.
    private let deceived = Kept<Set<Int>>([])

    private init(_ server: TestingServer, _ seed: UInt64) {
        self.server = server
        self.seed = seed
        var random = SeededRandom(seed: seed)
        faultsLeft = Kept(random.below(8))
        self.random = Kept(random)
    }

    var path: Path { Path("/") / "trial-\(seed)" }

    func below(_ limit: Int) -> Int { random.withLock { $0.below(limit) } }

    func isDeceived(_ member: Int) -> Bool { deceived.value.contains(member) }

    /// Runs one trial for each seed, some at a time: 20, or as many as `AVIARY_SEEDS` says.
    static func run(_ body: @escaping @Sendable (Trial) async throws -> Void) async throws {
        let count = ProcessInfo.processInfo.environment["AVIARY_SEEDS"].flatMap(UInt64.init) ?? 20
        let next = Kept<UInt64>(0)
        try await TestingServer.withServer { server in
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<8 {
                    group.addTask {
                        while true {
                            let seed = next.withLock { next in
                                defer { next += 1 }
                                return next
                            }
                            if seed >= count { return }
                            try await body(Trial(server, seed))
                        }
                    }
                }
                try await group.waitForAll()
            }
        }
    }

    /// Runs all members until each has returned. One whose session ended begins again with another.
    func withMembers(
        losingSessions: Bool = true,
        _ body: @escaping @Sendable (Int, ZooKeeper) async throws -> Void
    ) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for number in 0..<Self.memberCount {
                group.addTask {
                    while try await !work(number, losingSessions, { try await body(number, $0) }) {
                        deceived.withLock { _ = $0.remove(number) }
                    }
                }
            }
            try await group.waitForAll()
        }
    }

    /// False if the member lost what it held, or its session.
    private func work(
        _ number: Int, _ losesSessions: Bool,
        _ body: @escaping @Sendable (ZooKeeper) async throws -> Void
    ) async throws -> Bool {
        do {
            try await ZooKeeper.withSession(server.connectString) { zk in
                try await zk.waitUntilConnected()
                try await withThrowingTaskGroup(of: Void.self) { group in
                    group.addTask {
                        try await breakThings(of: number, zk.sessionID, losesSessions)
                    }
                    defer { group.cancelAll() }
                    try await body(zk)
                }
            }
            return true
        } catch RecipeError.lockLost {
            return false
        } catch let error as ClientError where error.code == .sessionExpired {
            return false
        }
    }

    private func breakThings(
        of number: Int, _ session: SessionID, _ losesSessions: Bool
    ) async throws {
        while !Task.isCancelled {
            do {
                try await Task.sleep(for: .microseconds(below(20_000)))
                let isOver = faultsLeft.withLock { left in
                    left -= 1
                    return left < 0
                }
                if isOver { return }
                if losesSessions && below(4) == 0 {
                    deceived.withLock { _ = $0.insert(number) }
                    return try await server.expireSession(session)
                }
                try server.cutOff(session)
            } catch is CancellationError {
                return
            } catch is TestingError {
                // It is not connected at the moment, or has ended.
            }
        }
    }

    /// Nobody has left a node behind.
    func checkThatNothingIsLeft(at path: Path) async throws {
        try await ZooKeeper.withSession(server.connectString) { zk in
            let left = try await zk.childNames(path)
            #expect(left == [], "seed \(seed)")
        }
    }
}
