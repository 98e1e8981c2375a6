import AviaryClient
import AviaryRecipes

extension Recipe {
    static let locks = [lock, leader, readWriteLock, semaphore, lockSet, claim, silentFollower]

    /// Three turns for each member, some of which time out or are cancelled.
    static func takeTurns(
        _ trial: Trial,
        _ turn: @escaping @Sendable (Int, ZooKeeper, _ timeout: Duration?) async throws -> Void
    ) async throws {
        try await trial.withMembers { number, zk in
            for _ in 0..<3 {
                let timeout =
                    trial.below(3) == 0 ? Duration.milliseconds(1 + trial.below(2000)) : nil
                let attempt: @Sendable () async throws -> Void = {
                    let start = ContinuousClock.now
                    do {
                        try await turn(number, zk, timeout)
                    } catch RecipeError.timedOut {
                        trial.count("timeouts")
                        // Cleanup may take half a second for each of at most two locks.
                        let excess = .now - start - (timeout ?? .zero)
                        trial.expect(
                            excess < .milliseconds(1100) || trial.bug != nil,
                            "a timeout is \(excess) late")
                    }
                }
                if trial.bug == nil {
                    try await trial.sometimesCancelling(attempt)
                } else {
                    try await attempt()
                }
                try await trial.checkThatNothingIsHeld(by: zk)
            }
        }
    }

    private static let lock = Recipe(name: "lock", faults: .expiry) { trial in
        let holders = Holders(trial)
        try await takeTurns(trial) { number, zk, timeout in
            if let wrong = WrongLock(zk, trial.bug) {
                return try await wrong.withLock(timeout: timeout) {
                    try await holders.hold(number, token: $0)
                }
            }
            let lock = Lock(zk, at: Trial.path, layout: number == 0 ? .both : .curator)
            try await lock.withLock(timeout: timeout) { grant in
                try await holders.hold(number, token: grant.token)
                if trial.below(10) == 0 { try await breakLock(grant, zk, trial) }
            }
        }
    }

    private static let leader = Recipe(name: "leader", faults: .expiry) { trial in
        let holders = Holders(trial)
        try await takeTurns(trial) { number, zk, timeout in
            try await LeaderLatch(zk, at: Trial.path, id: "\(number)").run(timeout: timeout) {
                try await holders.hold(number, token: $0.token)
            }
        }
    }

    private static let readWriteLock = Recipe(name: "read-write", faults: .expiry) { trial in
        let all = trial.memberCount
        let holders = Holders(trial, capacity: all)
        try await takeTurns(trial) { number, zk, timeout in
            let lock = ReadWriteLock(zk, at: Trial.path)
            let write: @Sendable (Grant) async throws -> Void = {
                try await holders.hold(number, token: $0.token, share: all)
            }
            switch trial.below(3) {
            case 0:
                try await lock.withReadLock(timeout: timeout) { _ in try await holders.hold(number)
                }
            case 1: try await lock.withWriteLock(timeout: timeout, write)
            default:
                try await lock.withWriteLock(timeout: timeout, write) { _, _ in
                    try await holders.hold(number)
                }
            }
        }
    }

    private static let semaphore = Recipe(name: "semaphore", faults: .expiry, nodesLeft: 2) {
        trial in
        let holders = Holders(trial, capacity: 2)
        try await takeTurns(trial) { number, zk, timeout in
            try await Semaphore(zk, at: Trial.path, limit: .fixed(2)).withLease(timeout: timeout) {
                _ in
                try await holders.hold(number)
            }
        }
    }

    /// Any two sets of two locks out of three overlap.
    private static let lockSet = Recipe(name: "lock-set", faults: .expiry, nodesLeft: 3) { trial in
        let holders = Holders(trial)
        try await takeTurns(trial) { number, zk, timeout in
            let paths = ["a", "b", "c"].shuffled().prefix(2).map { Trial.path / $0 }
            try await LockSet(zk, at: paths).withLocks(timeout: timeout) { _ in
                try await holders.hold(number)
            }
        }
    }

    private static let claim = Recipe(name: "claim", faults: .expiry) { trial in
        let holders = Holders(trial)
        try await takeTurns(trial) { number, zk, _ in
            let grant = try await ExclusiveClaim(zk, at: Trial.path / "claim").run("\(number)") {
                grant in
                try await holders.hold(number, token: grant.token)
                return grant
            }
            await expectFenceFails(grant, zk, trial)
        }
    }

    /// An operator deletes the holder's node. Its fence must fail, and its body must be cancelled.
    static func breakLock(_ grant: Grant, _ zk: ZooKeeper, _ trial: Trial) async throws {
        try await trial.deleteAsOperator(grant.node)
        await Task { await expectFenceFails(grant, zk, trial) }.value
        try await trial.eventually { false }
    }

    private static func expectFenceFails(_ grant: Grant, _ zk: ZooKeeper, _ trial: Trial) async {
        var multi = Multi()
        grant.fence(&multi)
        if (try? await zk.multi(multi)) != nil { trial.fail("the fence of a former holder passes") }
    }

    private static let silentFollower = Recipe(name: "silent-follower", faults: .scripted) {
        trial in
        let holding = Shared(0)
        try await trial.withMembers { number, zk in
            try await ReadWriteLock(zk, at: Trial.path).withReadLock { grant in
                holding.value += 1
                defer {
                    trial.expect(
                        grant.isValid, "member \(number) loses its lock to one silent follower")
                }
                if holding.value == trial.memberCount, let leader = trial.ensemble.leader {
                    try await trial.pause(upTo: 3000)
                    let follower = (leader + 1 + trial.below(2)) % 3
                    trial.inject(
                        trial.below(2) == 0
                            ? .unplug(server: follower) : .partition(server: follower),
                        milliseconds: 60_000)
                }
                try await Task.sleep(for: .seconds(15))
            }
        }
    }
}
