public import AviaryClient
public import Logging

#if ServiceLifecycle
    public import ServiceLifecycle

    extension ZooKeeperService: Service {}
#endif

/// A session that renews itself, for an application's background work and its request handlers.
///
/// With the trait `ServiceLifecycle`, it is a `Service` for a `ServiceGroup`. See <doc:Services>.
public final class ZooKeeperService: Sendable {
    private let connectString: String
    private let configuration: ClientConfiguration
    private let logger: Logger?
    private let body: @Sendable (ZooKeeper) async throws -> Void
    private let current = Latest<ZooKeeper?>(nil)

    /// - Parameters:
    ///   - connectString: the servers, as for `ZooKeeper`.
    ///   - configuration: the settings of each session.
    ///   - logger: nil logs nothing.
    ///   - body: the background work, such as an election. It runs again after a lost reply, lock or
    ///     session, so it must be safe to repeat. If it returns, the session stays open.
    public init(
        _ connectString: String, configuration: ClientConfiguration = ClientConfiguration(),
        logger: Logger? = nil,
        @_inheritActorContext _ body: @escaping @Sendable (ZooKeeper) async throws -> Void = { _ in
        }
    ) {
        self.connectString = connectString
        self.configuration = configuration
        self.logger = logger
        self.body = body
    }

    /// Keeps a session open until the task is cancelled or shut down gracefully. It then cancels the
    /// body and all holders, closes the session when they have ended, and returns. Call it once.
    ///
    /// - Throws: an error that a new session cannot cure, such as the body's own, or a failed login.
    public func run() async throws {
        var ending = ClientError(.closed)
        defer { current.finish(.failure(ending)) }
        let shutdown = OneShotEvent()
        do {
            try await cancellingOnGracefulShutdown(signaling: shutdown) { [self] in
                try await ZooKeeper.withSessionRenewal(
                    connectString, repeatable: true, configuration: configuration, logger: logger
                ) { try await self.serve(with: $0) }
            }
        } catch  where Task.isCancelled || shutdown.isSignaled {
            if !error.isCancellation {
                logger?.info(
                    "the body ended with an error during the shutdown",
                    metadata: ["error": "\(error)"])
            }
        } catch {
            ending = ClientError(.closed, detail: "the service has failed: \(error)")
            throw error
        }
    }

    private func serve(with zk: ZooKeeper) async throws {
        current.update { session in exchange(&session, with: zk) !== zk }
        try await zk.withShutdownOnCancellation {
            try await zk.waitUntilConnected()
            try await body(zk)
            for await state in zk.states where state.isFinal { try await zk.waitUntilConnected() }
            try Task.checkCancellation()
        }
    }

    /// Lends the current session to `borrower`, and runs it once. Between two sessions, it waits for the next.
    ///
    /// Do not keep or close the session. If it ends meanwhile, its requests fail, and the next call gets a new one.
    ///
    /// - Throws: the error of `borrower`, or the client's `closed` once ``run()`` has returned.
    @discardableResult
    public func withSession<Result>(_ borrower: (ZooKeeper) async throws -> Result) async throws
        -> Result
    {
        var seen: UInt64 = 0
        while let session = try await current.next(after: &seen, { $0 }) {
            if let zk = session, !zk.state.isFinal, !zk.users.isStopping {
                return try await borrower(zk)
            }
        }
        throw CancellationError()
    }
}
