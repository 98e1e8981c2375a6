import AviaryClient
import AviaryRecipes
import AviarySimulation

/// Six clients contend for a lock while connections, sessions and servers fail. At most one grant is
/// valid, tokens increase, and no contender is left.
struct LockContention {
    static let scenario = Recipe(name: "one-grant-valid-under-faults", memberCount: 6) {
        try await LockContention(trial: $0).run()
    }

    private static let sessionTimeout = Duration.seconds(2)

    let trial: Trial
    private let end = ContinuousClock.now + sessionTimeout * 10
    private let grants = Shared<[Int: Grant]>([:])
    private let tokens = Shared<[Int64]>([])

    private func run() async throws {
        try await withThrowingDiscardingTaskGroup { group in
            for number in 0..<trial.memberCount { group.addTask { try await contend(number) } }
            while .now < end {
                try await Task.sleep(for: .milliseconds(100))
                try await injectFault()
            }
        }
        trial.expect(tokens.value.count > 5, "the lock is granted \(tokens.value.count) times")
        // A session that was closed without a connection has to time out.
        try await trial.eventually { trial.ensemble.descendants(of: Trial.path).isEmpty }
    }

    private func contend(_ number: Int) async throws {
        let layout: LockLayout = number.isMultiple(of: 2) ? .curator : .both
        while .now < end {
            do {
                try await trial.withSession(of: number, timeout: Self.sessionTimeout) { zk in
                    let lock = Lock(zk, at: Trial.path, layout: layout)
                    while .now < end {
                        try await lock.withLock(timeout: .seconds(5)) {
                            try await hold($0, number)
                        }
                    }
                }
            } catch RecipeError.timedOut {
                trial.count("timeouts")
            } catch RecipeError.lockLost {
                trial.count("locks lost")
            } catch let error as ClientError where error.code == .sessionExpired {
                trial.count("losses")
            }
        }
    }

    private func hold(_ grant: Grant, _ number: Int) async throws {
        grants.value[number] = grant
        defer { grants.value[number] = nil }
        let last = tokens.value.last ?? 0
        trial.expect(last < grant.token, "\(grant.token) holds after \(last)")
        tokens.value.append(grant.token)
        // Some hold for long enough to lose the lock if they are cut off.
        for _ in 0..<(trial.below(10) == 0 ? 75 : 2) {
            let valid = grants.value.values.count { $0.isValid }
            trial.expect(valid <= 1, "\(valid) grants are valid")
            try await Task.sleep(for: .milliseconds(20))
        }
    }

    private func injectFault() async throws {
        let member = trial.below(trial.memberCount)
        switch trial.below(10) {
        case 0, 1:
            try await trial.withMemberCutOff(member) {
                try await Task.sleep(for: Self.sessionTimeout * 3 / 2)
            }
        case 2:
            trial.inject(.crash(server: trial.below(SimulatedEnsemble.size)), milliseconds: 0)
            try await trial.eventually { trial.ensemble.isServing }
        default: trial.cables[member]?.cut()
        }
    }
}
