import AviaryClient
import AviaryRecipes
import AviaryTesting
import TestSupport
import Testing

/// Locks while connections, sessions and servers fail.
@Suite(.serialized)
struct LockFaultTests {
    private static let timeout = Duration.seconds(2)

    private struct World: Sendable {
        let ensemble: TestingEnsemble
        let end = ContinuousClock.now + .seconds(12)
        let sessions = Kept<[Int: SessionID]>([:])
        let grants = Kept<[Int: Grant]>([:])
        let tokens = Kept<[Int64]>([])

        /// A busy machine gets a minute more to grant the lock often enough.
        var isOver: Bool { .now >= end + .seconds(tokens.value.count > 5 ? 0 : 60) }
    }

    /// Takes the lock again and again, in one session after the other.
    private func contend(_ number: Int, _ world: World) async throws {
        var configuration = ClientConfiguration()
        configuration.sessionTimeout = Self.timeout
        while !world.isOver {
            do {
                try await ZooKeeper.withSession(
                    world.ensemble.connectString, configuration: configuration
                ) { zk in
                    try await zk.waitUntilConnected()
                    world.sessions.withLock { $0[number] = zk.sessionID }
                    let layout: LockLayout = number.isMultiple(of: 2) ? .curator : .both
                    while !world.isOver {
                        try await hold(Lock(zk, at: "/lock", layout: layout), number, world)
                    }
                }
            } catch is RecipeError {
                continue
            } catch let error as ClientError where error.code == .sessionExpired {
                continue
            }
        }
    }

    private func hold(_ lock: Lock, _ number: Int, _ world: World) async throws {
        try await lock.withLock(timeout: .seconds(5)) { grant in
            world.grants.withLock { $0[number] = grant }
            defer { world.grants.withLock { $0[number] = nil } }
            world.tokens.withLock { tokens in
                #expect(tokens.last ?? 0 < grant.token)
                tokens.append(grant.token)
            }
            // Some stay so long that their session expires under them, if it is cut off.
            let steps = Int.random(in: 0..<10) == 0 ? 500 : 5
            for _ in 0..<steps {
                let valid = world.grants.withLock { $0.values.count { $0.isValid } }
                #expect(valid <= 1, "\(valid) may believe that they hold the lock")
                try await Task.sleep(for: .milliseconds(2))
            }
        }
    }

    private func breakSomething(_ world: World) async throws {
        let session = world.sessions.value.values.randomElement() ?? .none
        do {
            switch Int.random(in: 0..<10) {
            case 0, 1:
                // It expires as sessions do. One that an operator ends before its time may believe in
                // its grant for a moment more.
                try await world.ensemble.withSessionCutOff(session) {
                    try await Task.sleep(for: Self.timeout * 3 / 2)
                }
            case 2:
                let member = try #require(world.ensemble.members.randomElement())
                await member.kill()
                try await Task.sleep(for: .milliseconds(300))
                try await member.restart()
                try await world.ensemble.waitUntilServing()
            default: try world.ensemble.cutOff(session)
            }
        } catch is TestingError {
            // The session had ended before.
        }
    }

    @Test func `whatever breaks, one holds at most, and nobody is left in line`() async throws {
        try await TestingEnsemble.withEnsemble { ensemble in
            let world = World(ensemble: ensemble)
            try await withThrowingTaskGroup(of: Void.self) { group in
                for number in 0..<6 { group.addTask { try await contend(number, world) } }
                group.addTask {
                    while !world.isOver {
                        try await Task.sleep(for: .milliseconds(100))
                        try await breakSomething(world)
                    }
                }
                try await group.waitForAll()
            }
            #expect(world.tokens.value.count > 5)
            try await ZooKeeper.withSession(ensemble.connectString) { zk in
                try await zk.sync()
                // Those of sessions whose end the ensemble was not told of go with their timeouts.
                try await eventually("the line is empty") {
                    try await Lock(zk, at: "/lock").contenders().isEmpty
                }
            }
        }
    }
}
