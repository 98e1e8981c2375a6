import AviaryClient
import AviaryRecipes

extension Trial {
    /// A connected session on a member's host. Starts no faults, and does not renew the session.
    func withSession(
        of number: Int = 0, timeout: Duration = .seconds(10),
        _ body: (ZooKeeper) async throws -> Void
    ) async throws {
        var configuration = configuration(of: number)
        configuration.sessionTimeout = timeout
        try await ZooKeeper.withSession(Self.servers, configuration: configuration) { zk in
            try await zk.waitUntilConnected()
            try await body(zk)
        }
    }

    /// Sessions of members 0 and 1.
    func withSessions(_ body: (ZooKeeper, ZooKeeper) async throws -> Void) async throws {
        try await withSession { one in try await withSession(of: 1) { try await body(one, $0) } }
    }

    /// Closes a member's connection, and refuses new ones until `body` returns.
    func withMemberCutOff(_ number: Int, _ body: () async throws -> Void) async throws {
        cutOffMembers.insert(number)
        defer { cutOffMembers.remove(number) }
        cables[number]?.cut()
        try await body()
    }

    /// Expects `body` to throw this error, after a time in this range.
    func expect<Failure: Error & Equatable>(
        throws expected: Failure, after range: ClosedRange<Duration>, _ subject: String,
        _ body: () async throws -> Void
    ) async {
        let start = ContinuousClock.now
        do {
            try await body()
            fail("\(subject) does not throw \(expected)")
        } catch {
            let time = ContinuousClock.now - start
            expect(error as? Failure == expected, "\(subject) throws \(error), not \(expected)")
            expect(range.contains(time), "\(subject) throws after \(time), not in \(range)")
        }
    }
}

func untilCancelled() async throws {
    while true { try await Task.sleep(for: .seconds(3600)) }
}
