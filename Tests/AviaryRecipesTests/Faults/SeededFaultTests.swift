import AviaryClient
import AviaryRecipes
import TestSupport
import Testing

/// Recipes that threads share much in, on real threads and connections that break. `SimulationTests` are
/// about all else that recipes promise whatever breaks.
@Suite(.sessions, .timeLimit(.minutes(20)))
struct SeededFaultTests {
    /// What those who hold something see of each other.
    private struct Holders: Sendable {
        let grants = Kept<[Int: Grant]>([:])
        let tokens = Kept<[Int64]>([])

        func enter(_ grant: Grant, _ number: Int, _ trial: Trial) async throws {
            tokens.withLock { tokens in
                // A member whose session the test has expired may start after its successor.
                if trial.isDeceived(number) { return }
                #expect(tokens.last ?? 0 < grant.token, "seed \(trial.seed)")
                tokens.append(grant.token)
            }
            grants.withLock { $0[number] = grant }
            defer { grants.withLock { $0[number] = nil } }
            for _ in 0..<trial.below(4) {
                let valid = grants.withLock { grants in
                    grants.count { !trial.isDeceived($0.key) && $0.value.isValid }
                }
                #expect(valid <= 1, "seed \(trial.seed)")
                try await Task.sleep(for: .microseconds(trial.below(2000)))
            }
        }
    }

    @Test func `a lock has one holder despite disconnects and expiries`() async throws {
        try await Trial.run { trial in
            let holders = Holders()
            try await trial.withMembers { number, zk in
                let lock = Lock(zk, at: trial.path, layout: number == 0 ? .both : .curator)
                for _ in 0..<3 {
                    try await lock.withLock { try await holders.enter($0, number, trial) }
                }
            }
            try await trial.checkThatNothingIsLeft(at: trial.path)
        }
    }

    @Test func `the copies of a replicated map converge despite disconnects`() async throws {
        try await Trial.run { trial in
            let maps = Kept<[Int: ReplicatedMap<Int, Int>]>([:])
            let done = Kept(0)
            try await trial.withMembers(losingSessions: false) { number, zk in
                try await ReplicatedMap<Int, Int>.withMap(zk, at: trial.path) { map in
                    maps.withLock { $0[number] = map }
                    for step in 0..<6 {
                        let key = trial.below(3)
                        while true {
                            do {
                                try await map.put(key, 10 * number + step)
                                break
                            } catch let error as ClientError where error.code == .connectionLost {
                                try await Task.sleep(for: .milliseconds(1))
                            }
                        }
                    }
                    done.withLock { $0 += 1 }
                    try await eventually("the copies agree, seed \(trial.seed)") {
                        let entries = maps.withLock { $0.values.map(\.entries) }
                        return done.value >= Trial.memberCount
                            && entries.allSatisfy { !$0.isEmpty && $0 == entries[0] }
                    }
                    // Until all have seen it: what one has learned goes with it.
                    done.withLock { $0 += 1 }
                    try await eventually("all have seen it") { done.value == 2 * Trial.memberCount }
                }
            }
            try await trial.checkThatNothingIsLeft(at: trial.path)
        }
    }
}
