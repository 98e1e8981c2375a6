public import AviaryWire
public import Logging
import NIOCore
import NIOPosix
import Synchronization

#if ServiceLifecycle
    import ServiceLifecycle
#endif

/// One session with a ZooKeeper ensemble.
///
/// A new instance is idle. ``run()`` connects it and keeps it connected, and
/// ``withSession(_:configuration:logger:_:)`` does the same while a closure runs. Once the session
/// has expired or been ended by ``close()``, create a new instance.
///
/// Requests are sent and executed in submission order, across all methods and threads. When the
/// connection is lost, all outstanding requests fail, including unsent ones, so that no request
/// overtakes another.
public final class ZooKeeper: Sendable {
    let driver: Driver
    let confirmations: Confirmations
    let pathLocks = PathLocks()
    package let recipeNodes = RecipeNodes()
    let retriesReads: Bool

    /// - Parameters:
    ///   - connectString: `host:port,[::1]:2181/chroot`: the servers of one ensemble, and an
    ///     optional chroot. The default port is 2181. A local Aviary server can also be reached as
    ///     `unix:/path/of/socket:/chroot`, through its `clientSocket`.
    ///   - configuration: the other settings.
    ///   - logger: nil logs nothing.
    /// - Throws: `.invalidArgument` if the connect string is malformed, or a TLS file or the
    ///   Kerberos library cannot be loaded.
    public convenience init(
        _ connectString: String, configuration: ClientConfiguration = ClientConfiguration(),
        logger: Logger? = nil
    ) throws(ClientError) {
        var transport = Transport.tcp
        #if TLS
            if let tls = configuration.tls { transport = try .tls(tls) }
        #endif
        try self.init(
            connectString, configuration: configuration, logger: logger,
            transport: configuration.transport ?? transport)
    }

    package init(
        _ connectString: String, configuration: ClientConfiguration, logger: Logger?,
        transport: Transport
    ) throws(ClientError) {
        try configuration.checkKerberos()
        let settings = SessionSettings(try ConnectString(connectString), configuration)
        let group = configuration.eventLoopGroup ?? MultiThreadedEventLoopGroup.singleton
        driver = Driver(
            settings, loop: group.next(), transport: transport, seed: .random(in: 0 ... .max),
            logger: logger ?? Logger(label: "aviary.client") { _ in SwiftLogNoOpLogHandler() })
        confirmations = Confirmations(driver)
        retriesReads = configuration.retriesReads
    }

    deinit {
        driver.close()
    }

    /// Connects, and keeps the session connected until it ends.
    ///
    /// Returns when the session is closed. Cancelling the task begins a ``shutdown()``, as does a
    /// graceful shutdown if the `ServiceLifecycle` trait is enabled.
    ///
    /// - Throws: `.sessionExpired` or `.authenticationFailed`, if the session ended for that
    ///   reason.
    public func run() async throws(ClientError) {
        driver.start()
        await untilEnded(isolation: #isolation)
        if let reason = driver.ending, reason != .closed {
            throw ClientError(reason, detail: driver.endingDetail)
        }
    }

    /// Waits for the session to end. The closures capture `isolation` in order to stay on the
    /// caller's actor.
    private func untilEnded(isolation: isolated (any Actor)?) async {
        await withTaskCancellationHandler {
            _ = isolation
            #if ServiceLifecycle
                await withGracefulShutdownHandler {
                    _ = isolation
                    await driver.untilEnded()
                } onGracefulShutdown: { [driver] in
                    driver.beginShutdown()
                }
            #else
                await driver.untilEnded()
            #endif
        } onCancel: {
            driver.beginShutdown()
        }
    }

    /// Runs `body` with a new session, and calls ``shutdown()`` when `body` returns or throws.
    ///
    /// `body` need not wait for the connection: requests are queued until the client is connected.
    ///
    /// After cancellation, `body` may still wait for a server in order to clean up its nodes. If
    /// the client is disconnected a session timeout later, the session is closed locally and the
    /// ensemble cleans up when it expires the session.
    @discardableResult
    public static func withSession<Result>(
        _ connectString: String, configuration: ClientConfiguration = ClientConfiguration(),
        logger: Logger? = nil, _ body: (ZooKeeper) async throws -> Result
    ) async throws -> Result {
        let zk = try ZooKeeper(connectString, configuration: configuration, logger: logger)
        zk.driver.start()
        do {
            let result = try await withTaskCancellationHandler {
                try await body(zk)
            } onCancel: {
                zk.driver.closeWhenLost()
            }
            await zk.shutdown()
            return result
        } catch {
            await zk.shutdown()
            throw error
        }
    }

    /// Closes the session, which deletes its ephemeral nodes. If connected, earlier requests are
    /// still answered; otherwise the ensemble keeps the session until it times out. Returns once
    /// the session is closed, within a few seconds, even in a cancelled task.
    ///
    /// It does not wait for the bodies of locks and leaders; ``shutdown()`` does.
    public func close() async {
        driver.close()
        await driver.untilEnded()
    }

    /// Waits until the client is connected to a server.
    ///
    /// - Parameter timeout: nil means ``ClientConfiguration/firstConnectionTimeout`` before the
    ///   first connection, and no limit after it.
    /// - Throws: `.timedOut`, with each server's failure; `.cancelled`; or the reason why the
    ///   session ended.
    public func waitUntilConnected(timeout: Duration? = nil) async throws(ClientError) {
        try await driver.waitUntilConnected(timeout, givesUp: false)
    }

    /// Like ``waitUntilConnected(timeout:)``, but fails fast for interactive use: immediately if no
    /// host name resolves, and after two seconds if every server refuses connections.
    package func connect(within timeout: Duration) async throws(ClientError) {
        try await driver.waitUntilConnected(timeout, givesUp: true)
    }

    /// Whether the session is being closed. Becomes true before the close request reaches the
    /// ensemble.
    package var isClosing: Bool { driver.isClosing.load(ordering: .acquiring) }

    /// The session's current state.
    public var state: SessionState { driver.state.withLock { $0.reportedState } }

    /// The current state, followed by each state change.
    public var states: SessionStates { SessionStates(driver: driver) }

    /// The session id, as in the `ephemeralOwner` of its nodes; `.none` until the session is
    /// established.
    public var sessionID: SessionID { driver.state.withLock { $0.session.sessionID } }

    /// The credentials with which another ``ZooKeeper`` can resume this session.
    public var credentials: SessionCredentials? {
        driver.state.withLock { $0.session.sessionCredentials }
    }

    /// The session timeout that the server granted. If servers have granted this session different
    /// timeouts, it is the smallest, because a new leader may go back to that.
    public var negotiatedTimeout: Duration {
        .nanoseconds(driver.state.withLock { $0.session.negotiatedTimeout.nanoseconds })
    }

    package var configuration: ClientConfiguration {
        driver.state.withLock { $0.session.settings.configuration }
    }

    package var requestLimit: RequestLimit { driver.state.withLock { $0.session.requestLimit } }

    /// The highest zxid seen in a reply.
    public var lastZxid: Zxid { driver.state.withLock { $0.session.lastZxid } }

    /// The connected server, as named in the connect string.
    public var connectedServer: String? {
        driver.state.withLock { $0.session.connectedHost?.description }
    }

    /// The chroot from the connect string.
    public var chroot: Path? { driver.chroot }

    /// Enqueues a request and sends it as soon as possible. Callable from any thread.
    ///
    /// Never blocks. Errors, including invalid arguments, are reported through the result.
    ///
    /// `timeout` runs from now until the reply; nil selects ``ClientConfiguration/requestTimeout``.
    public func submit<Reply>(
        _ request: Request<Reply>, timeout: Duration? = nil
    ) -> Pending<Reply> {
        confirmations.prepare(for: request.operation)
        return driver.submit(request, timeout: timeout)
    }

    /// Like `ask`, for a request that changes no data and is therefore safe to repeat.
    func read<Reply>(_ request: Request<Reply>) async throws(ClientError) -> Reply {
        guard retriesReads else { return try await ask(request) }
        return try await retrying { () throws(ClientError) in try await ask(request) }
    }

    /// Submits a request and waits for the reply.
    func ask<Reply>(_ request: Request<Reply>) async throws(ClientError) -> Reply {
        #if Tracing
            try await traced(request)
        #else
            try await submit(request).value
        #endif
    }
}
