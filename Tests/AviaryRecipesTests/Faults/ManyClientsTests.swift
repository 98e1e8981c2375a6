import AviaryClient
import AviaryRecipes
import AviaryTesting
import TestSupport
import Testing

/// Many clients of an ensemble whose members fail.
@Suite(.sessions, .serialized)
struct ManyClientsTests {
    /// Runs `body` in so many sessions at once, and `meanwhile` when all are connected.
    private func withClients(
        _ count: Int, of ensemble: TestingEnsemble,
        _ body: @escaping @Sendable (Int, ZooKeeper) async throws -> Void,
        meanwhile: @escaping @Sendable (ZooKeeper) async throws -> Void
    ) async throws {
        let connected = Kept(0)
        try await withThrowingTaskGroup(of: Void.self) { group in
            for number in 0..<count {
                group.addTask {
                    try await ZooKeeper.withSession(ensemble.connectString) { zk in
                        try await zk.waitUntilConnected()
                        connected.withLock { $0 += 1 }
                        try await body(number, zk)
                    }
                }
            }
            group.addTask {
                try await eventually("all are connected") { connected.value == count }
                try await ZooKeeper.withSession(ensemble.connectString) { zk in
                    try await zk.waitUntilConnected()
                    try await meanwhile(zk)
                }
            }
            // Unlike `waitForAll`, this cancels the other clients when one fails.
            for try await _ in group {}
        }
    }

    private func again(_ work: () async throws -> Void) async throws {
        while true {
            do {
                return try await work()
            } catch let error as ClientError where error.code == .connectionLost {
                try await Task.sleep(for: .milliseconds(5))
            } catch RecipeError.outcomeUnknown {
                // The same once more does no harm.
            }
        }
    }

    @Test func `50 readers get updates in order although a follower dies`() async throws {
        try await TestingEnsemble.withEnsemble { ensemble in
            try await withClients(50, of: ensemble) { _, zk in
                var last = 0
                for try await update in ConfigurationNode<Int>(zk, at: "/c", codec: .json).updates {
                    guard let value = update?.value else { continue }
                    #expect(value > last)
                    last = value
                    if value == 100 { return }
                }
                Issue.record("the updates ended at \(last)")
            } meanwhile: { zk in
                let node = ConfigurationNode<Int>(zk, at: "/c", codec: .json)
                for value in 1...100 {
                    if value == 50 { await ensemble.members.first { !$0.isLeader }?.kill() }
                    try await again { try await node.store(value) }
                }
            }
        }
    }

    @Test func `readers see no partial configuration during leader failovers`() async throws {
        try await TestingEnsemble.withEnsemble { ensemble in
            let path = Path("/app/config")
            try await withClients(6, of: ensemble) { _, zk in
                for try await snapshot in ReadyConfiguration(zk, at: path).updates {
                    let values = Set(snapshot.entries.values)
                    #expect(values.count == 1 && snapshot.entries.count == 200)
                    if values.first?.first == 12 { return }
                }
                Issue.record("the updates ended")
            } meanwhile: { zk in
                let configuration = ReadyConfiguration(zk, at: path)
                for number in 1...12 as ClosedRange<UInt8> {
                    let entries = (0..<200).map {
                        ("part-\($0)", [UInt8](repeating: number, count: 9000))
                    }
                    async let publishing: Void = again {
                        try await configuration.publish(Dictionary(uniqueKeysWithValues: entries))
                    }
                    if number.isMultiple(of: 4) {
                        let leader = try await ensemble.waitForLeader()
                        await leader.kill()
                        try await leader.restart()
                    }
                    try await publishing
                }
            }
        }
    }

    @Test func `only members whose sessions expire leave a group`() async throws {
        try await TestingEnsemble.withEnsemble { ensemble in
            let sessions = Kept<[Int: SessionID]>([:])
            let isOver = Kept(false)
            try await withClients(60, of: ensemble) { number, zk in
                sessions.withLock { $0[number] = zk.sessionID }
                do {
                    try await MemberGroup(zk, at: "/g").withMembership("\(number)") { _ in
                        while !isOver.value { try await Task.sleep(for: .milliseconds(50)) }
                    }
                } catch let error as ClientError where error.code == .sessionExpired {
                    #expect(number < 20)
                }
            } meanwhile: { zk in
                defer { isOver.withLock { $0 = true } }
                let stay = Set((20..<60).map { "\($0)" })
                var wasWhole = false
                for try await members in MemberGroup(zk, at: "/g").changes {
                    let ids = Set(members.map(\.id))
                    if wasWhole { #expect(ids.isSuperset(of: stay)) }
                    if ids == stay { return }
                    if ids.count == 60, !wasWhole {
                        wasWhole = true
                        for number in 0..<20 {
                            let session = try #require(sessions.value[number])
                            try await ensemble.expireSession(session)
                        }
                    }
                }
            }
        }
    }
}
