import AviarySystem
public import AviaryWire
public import Logging

/// An in-process ensemble of real servers for tests, on free loopback ports.
///
///     try await TestingEnsemble.withEnsemble { ensemble in
///         try await ZooKeeper.withSession(ensemble.connectString) { zk in
///             try await zk.create("/a")
///             let leader = try await ensemble.waitForLeader()
///             await leader.kill()
///             // The others elect a leader, and the client keeps its session.
///             try await zk.setData("/a", Array("b".utf8))
///             try await leader.restart()
///             try await ensemble.waitUntilServing()
///         }
///     }
public final class TestingEnsemble: Sendable {
    /// The members, ordered by server id from 1. Each can be stopped, killed and restarted.
    public let members: [TestingServer]
    private let directory: TestingDirectory

    /// Runs `body` once all members are serving, then removes the ensemble and its data, even if
    /// `body` throws.
    ///
    /// - Parameters:
    ///   - count: the number of members. Three tolerate one failure, and five tolerate two.
    ///   - settings: as for ``TestingServer/withServer(settings:logger:_:)``.
    ///   - logger: receives the members' logs; nil discards them.
    ///   - body: receives the ensemble.
    /// - Throws: the error of `body`, or ``TestingError``.
    public static func withEnsemble<Result>(
        of count: Int = 3, settings: [String: String] = [:], logger: Logger? = nil,
        _ body: (TestingEnsemble) async throws -> Result
    ) async throws -> Result {
        let ensemble = try await start(of: count, settings: settings, logger: logger)
        do {
            let result = try await body(ensemble)
            try await ensemble.close()
            return result
        } catch {
            try await ensemble.close()
            throw error
        }
    }

    /// Starts an ensemble, for tests that cannot use ``withEnsemble(of:settings:logger:_:)``. Call
    /// ``close()`` when done.
    ///
    /// - Precondition: `count` is 1 or more.
    /// - Throws: ``TestingError``.
    public static func start(
        of count: Int = 3, settings: [String: String] = [:], logger: Logger? = nil
    ) async throws -> TestingEnsemble {
        precondition(count >= 1, "an ensemble has a member")
        let directory = try TestingDirectory()
        let ensemble: TestingEnsemble
        do {
            ensemble = TestingEnsemble(
                try members(count, in: directory, settings, logger), directory)
        } catch {
            try directory.remove()
            throw error
        }
        do {
            for member in ensemble.members { try await member.restart() }
            try await ensemble.waitUntilServing()
            return ensemble
        } catch {
            try await ensemble.close()
            throw error
        }
    }

    private init(_ members: [TestingServer], _ directory: TestingDirectory) {
        self.members = members
        self.directory = directory
    }

    private static func members(
        _ count: Int, in directory: TestingDirectory, _ settings: [String: String],
        _ logger: Logger?
    ) throws(TestingError) -> [TestingServer] {
        let reserved = try (0..<3 * count).map { _ throws(TestingError) in
            try ReservedPort.forTest()
        }
        let ports = reserved.map(\.number)
        let lines = (1...count).map { number in
            "server.\(number)=127.0.0.1:\(ports[3 * number - 3]):\(ports[3 * number - 2])"
        }
        var members: [TestingServer] = []
        for number in 1...count {
            let configuration = try TestingSettings.configuration(
                directory: "\(directory.path)/server-\(number)", port: ports[3 * number - 1],
                number: number, members: lines, settings)
            members.append(
                TestingServer(
                    number: number, configuration, ports: reserved, directory: nil, logger: logger))
        }
        return members
    }

    /// The connect string, which lists all members, including stopped ones.
    public var connectString: String {
        members.map(\.connectString).joined(separator: ",")
    }

    /// The member that leads and serves clients; nil while there is no such member.
    public var leader: TestingServer? {
        members.first { $0.isLeader && $0.isServing }
    }

    /// - Throws: ``TestingError`` on timeout.
    @discardableResult
    public func waitForLeader(timeout: Duration = .seconds(30)) async throws -> TestingServer {
        var leader: TestingServer?
        try await wait(timeout, until: "a member leads") {
            leader = self.leader
            return leader != nil
        }
        guard let leader else { throw TestingError("the leader is gone again; wait once more") }
        return leader
    }

    /// Waits until all running members are serving and one of them is the leader.
    ///
    /// - Throws: ``TestingError`` on timeout, or if no majority is running.
    public func waitUntilServing(timeout: Duration = .seconds(30)) async throws {
        let running = members.count { $0.isRunning }
        guard 2 * running > members.count else {
            throw TestingError(
                "\(running) of \(members.count) members run, which is not a majority; restart some")
        }
        try await wait(timeout, until: "all running members serve clients") {
            leader != nil && members.allSatisfy { $0.isServing || !$0.isRunning }
        }
    }

    /// Expires a session, which removes its ephemeral nodes and watches. Its client finds out when
    /// it reconnects. Returns once all serving members have applied the expiry.
    ///
    /// - Throws: ``TestingError``, if there is no such session, or no leader.
    public func expireSession(_ session: SessionID) async throws {
        let leader = try await waitForLeader()
        try await leader.expireSession(session)
        guard let zxid = leader.lastZxid else { return }
        try await wait(.seconds(30), until: "all members know of the end of \(session)") {
            members.allSatisfy { !$0.isServing || ($0.lastZxid ?? zxid) >= zxid }
        }
    }

    /// Closes a session's connection, on whichever member has it. The session stays alive, and its
    /// client may reconnect immediately.
    ///
    /// - Throws: ``TestingError`` if the session is not connected to any member.
    public func cutOff(_ session: SessionID) throws {
        // After the session has moved, two members may each have a connection for it.
        let broken = members.count { $0.breakConnection(of: session) }
        guard broken == 0 else { return }
        throw TestingError("session \(session) is connected to no member")
    }

    /// Disconnects a session, and keeps it from reconnecting to any member until `body` ends. The
    /// session can expire meanwhile.
    public func withSessionCutOff<Result>(
        _ session: SessionID, _ body: () async throws -> Result
    ) async throws -> Result {
        for member in members { member.bar(session) }
        defer { for member in members { member.admit(session) } }
        return try await body()
    }

    /// Stops all members and removes their data.
    public func close() async throws {
        for member in members { await member.stop() }
        try directory.remove()
    }
}
