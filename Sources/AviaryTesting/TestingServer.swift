import AviaryAdmin
import AviaryConfiguration
import AviaryServer
import AviarySystem
public import AviaryWire
public import Logging
import Synchronization

/// A real in-process server for tests, on a free loopback port, with its data in a temporary
/// directory.
///
///     try await TestingServer.withServer { server in
///         try await ZooKeeper.withSession(server.connectString) { zk in
///             try await zk.create("/lock", mode: .ephemeral)
///             try await server.expireSession(zk.sessionID)
///         }
///     }
///
/// Any ZooKeeper client can connect. Sessions behave as in production: expiry is a transaction,
/// which removes the session's ephemeral nodes and watches.
///
/// Do not start, stop or restart one server from several tasks concurrently.
public final class TestingServer: Sendable {
    private struct State {
        var server: Server?
        var barred: [SessionID] = []
    }

    /// The server id (`myid`); 1 for a standalone server.
    public let number: Int
    /// The client port, which stays the same across restarts.
    public let port: Int
    private let configuration: ServerConfiguration
    /// The server's own temporary directory; nil if the ensemble owns the directory.
    private let directory: TestingDirectory?
    private let ports: [ReservedPort]
    private let logger: Logger
    private let state = Mutex(State())

    /// Runs `body` with a server, then removes the server and its data, even if `body` throws.
    ///
    /// - Parameters:
    ///   - settings: `zoo.cfg` settings, such as `["tickTime": "500"]`. By default a tick is 100 ms
    ///     and the minimum session timeout is 200 ms.
    ///   - logger: receives the server's log; nil discards it.
    ///   - body: receives the server.
    /// - Throws: the error of `body`, or ``TestingError``.
    public static func withServer<Result>(
        settings: [String: String] = [:], logger: Logger? = nil,
        _ body: (TestingServer) async throws -> Result
    ) async throws -> Result {
        let server = try await start(settings: settings, logger: logger)
        do {
            let result = try await body(server)
            try await server.close()
            return result
        } catch {
            try await server.close()
            throw error
        }
    }

    /// Starts a server, for tests that cannot use ``withServer(settings:logger:_:)``. Call
    /// ``close()`` when done.
    ///
    /// - Throws: ``TestingError``.
    public static func start(
        settings: [String: String] = [:], logger: Logger? = nil
    ) async throws -> TestingServer {
        let directory = try TestingDirectory()
        do {
            let port = try ReservedPort.forTest()
            let server = TestingServer(
                number: 1,
                try TestingSettings.configuration(
                    directory: directory.path + "/data", port: port.number, number: 1, members: [],
                    settings), ports: [port], directory: directory, logger: logger)
            try await server.restart()
            return server
        } catch {
            try directory.remove()
            throw error
        }
    }

    init(
        number: Int, _ configuration: ServerConfiguration, ports: [ReservedPort],
        directory: TestingDirectory?,
        logger: Logger?
    ) {
        self.number = number
        self.ports = ports
        self.configuration = configuration
        self.directory = directory
        self.logger = logger ?? Logger(label: "aviary.testing") { _ in SwiftLogNoOpLogHandler() }
        port = configuration.clientPort
    }

    /// The connect string: `127.0.0.1:port`.
    public var connectString: String { "127.0.0.1:\(port)" }

    /// The server's `dataDir`, until ``close()``.
    public var dataDirectory: String { configuration.dataDir }

    // MARK: Lifecycle

    /// Stops the server. Clients lose their connections, but their sessions are preserved on disk.
    /// Does nothing if the server is not running.
    public func stop() async {
        if let server = take() { await server.stop() }
    }

    /// Simulates a crash as closely as is possible in-process: connections are reset, and unsent
    /// output is lost, as are transactions whose write to disk has not started.
    public func kill() async {
        if let server = take() { await server.kill() }
    }

    /// Starts the server with its existing data and port, stopping it first if it is running.
    ///
    /// - Throws: ``TestingError``, if it cannot start.
    public func restart() async throws {
        await stop()
        let server: Server
        do throws(LaunchError) {
            let logger = logger
            server = try await Server.start(configuration, admin: AdminServer.self, logger: logger)
            { error in
                logger.critical("the server has failed", metadata: ["error": "\(error)"])
            }
        } catch {
            throw TestingError("the server did not start: \(error.message)")
        }
        state.withLock { state in
            state.server = server
            server.bar(Set(state.barred))
            // A blocked session may have reconnected between the server's start and the call to
            // `bar`, so disconnect it.
            for session in state.barred { _ = server.cutOff(session) }
        }
    }

    /// Stops the server and removes its data. A member of an ensemble is only stopped.
    public func close() async throws {
        await stop()
        try directory?.remove()
    }

    /// Whether the server was started and not stopped.
    public var isRunning: Bool { running != nil }

    /// Whether the server is serving clients: it is running and, in an ensemble, leading or
    /// following a leader.
    public var isServing: Bool { running?.isServing ?? false }

    /// Whether the server is the leader; true for a running standalone server.
    public var isLeader: Bool { running?.isLeading ?? false }

    /// - Throws: ``TestingError`` on timeout.
    public func waitUntilServing(timeout: Duration = .seconds(30)) async throws {
        try await wait(timeout, until: "server \(number) serves clients") { isServing }
    }

    // MARK: Sessions

    /// Expires a session, which removes its ephemeral nodes and watches. Its client finds out when
    /// it reconnects. Returns once the expiry is applied.
    ///
    /// In an ensemble only the leader can expire a session: use
    /// ``TestingEnsemble/expireSession(_:)``.
    ///
    /// - Throws: ``TestingError``, if there is no such session or the server cannot expire it.
    public func expireSession(_ session: SessionID) async throws {
        guard let server = running else { throw notRunning }
        guard server.expire(session) else {
            throw TestingError(
                server.isLeading
                    ? "there is no session \(session); pass the number of one that is open"
                    : "server \(number) does not lead and cannot end a session; ask the ensemble")
        }
        try await wait(.seconds(30), until: "session \(session) has ended") {
            !server.hasSession(session)
        }
    }

    /// Closes a session's connection. The session stays alive, and its client may reconnect
    /// immediately.
    ///
    /// - Throws: ``TestingError``, if the session is not connected here.
    public func cutOff(_ session: SessionID) throws {
        guard isRunning else { throw notRunning }
        guard breakConnection(of: session) else {
            throw TestingError("session \(session) is not connected to server \(number)")
        }
    }

    /// Disconnects a session, and keeps it from reconnecting until `body` ends. The session can
    /// expire meanwhile.
    public func withSessionCutOff<Result>(
        _ session: SessionID, _ body: () async throws -> Result
    ) async throws -> Result {
        bar(session)
        defer { admit(session) }
        return try await body()
    }

    /// - Returns: whether the session had a connection here.
    func breakConnection(of session: SessionID) -> Bool { running?.cutOff(session) ?? false }

    func bar(_ session: SessionID) {
        state.withLock { state in
            state.barred.append(session)
            state.server?.bar(Set(state.barred))
            _ = state.server?.cutOff(session)
        }
    }

    func admit(_ session: SessionID) {
        state.withLock { state in
            if let index = state.barred.firstIndex(of: session) { state.barred.remove(at: index) }
            state.server?.bar(Set(state.barred))
        }
    }

    var lastZxid: Zxid? { running?.lastZxid }

    private var running: Server? { state.withLock { $0.server } }

    private func take() -> Server? {
        state.withLock { state in
            defer { state.server = nil }
            return state.server
        }
    }

    private var notRunning: TestingError {
        TestingError("server \(number) does not run; call restart() first")
    }
}

extension ReservedPort {
    static func forTest() throws(TestingError) -> ReservedPort {
        do throws(Errno) {
            return try ReservedPort()
        } catch {
            throw TestingError("cannot reserve a port: \(error)")
        }
    }
}
