public import AviaryClient
public import Logging

extension ZooKeeper {
    /// Keeps a service running: runs `body` with a session, and restarts `body` whenever it has
    /// lost its connection, a lock or its session. See <doc:Recovery> for the rules.
    ///
    /// `body` is cancelled when its session expires, and always ends before it starts again. Restarts are logged,
    /// and back off by `ClientConfiguration.backoff`. In these sessions, awaited reads are retried after a lost
    /// connection.
    ///
    /// - Returns: the result of `body`, if it returns before its session ends.
    /// - Throws: any other error of `body`, including ``RecipeError/outcomeUnknown(_:)`` and request
    ///   timeouts.
    @discardableResult
    public static func withSessionRenewal<Result: Sendable>(
        _ connectString: String, configuration: ClientConfiguration = ClientConfiguration(),
        logger: Logger? = nil,
        @_inheritActorContext _ body: @escaping @Sendable (ZooKeeper) async throws -> Result
    ) async throws -> Result {
        try await withSessionRenewal(
            connectString, repeatable: false, configuration: configuration, logger: logger, body)
    }

    /// Keeps a service running, and can also restart it after any lost reply. See <doc:Recovery>
    /// for the rules.
    ///
    /// With `repeatable`, `body` also runs again after ``RecipeError/outcomeUnknown(_:)``, a request
    /// timeout or throttling. The failed write may have been applied, so `body` must be safe to repeat.
    ///
    /// - Returns: the result of `body`, if it returns before its session ends.
    /// - Throws: any error of `body` that does not cause a restart.
    @discardableResult
    public static func withSessionRenewal<Result: Sendable>(
        _ connectString: String, repeatable: Bool,
        configuration: ClientConfiguration = ClientConfiguration(), logger: Logger? = nil,
        @_inheritActorContext _ body: @escaping @Sendable (ZooKeeper) async throws -> Result
    ) async throws -> Result {
        try await renewing(
            connectString, repeatable: repeatable, configuration: configuration, logger: logger
        ) { zk, _ in try await zk.runWhileUsable(body, repeatable: repeatable, logger: logger) }
    }

    /// Calls `use` once for each session, and opens the next if that cures its error.
    static func renewing<Result>(
        _ connectString: String, repeatable: Bool, configuration: ClientConfiguration,
        logger: Logger?, _ use: (ZooKeeper, _ predecessors: [SessionID]) async throws -> Result
    ) async throws -> Result {
        var configuration = configuration
        configuration.retriesReads = true
        var recent: [SessionID] = []
        var delay = RestartDelay(configuration)
        let abandoned = AbandonedSessions(at: connectString)
        while true {
            var session: ZooKeeper?
            let result: Result? = try await withSession(
                connectString, configuration: configuration, logger: logger
            ) { zk in
                session = zk
                // If this fails, those sessions expire by themselves.
                async let _ = abandoned.close(for: zk)
                do {
                    return try await use(zk, recent)
                } catch {
                    guard !Task.isCancelled, repeatable || !needsRepeatableBody(error),
                        await zk.isCuredByRenewal(error, predecessors: recent)
                    else { throw error }
                    logger?.notice(
                        "starting again with a new session", metadata: ["reason": "\(error)"])
                    configuration.requestLimit = zk.requestLimit
                    recent = recent.suffix(rememberedSessions - 1) + [zk.sessionID]
                    return nil
                }
            }
            if let result { return result }
            session.map(abandoned.add)
            configuration.resuming = nil
            try await delay.wait()
        }
    }

    private static let rememberedSessions = 64

    /// Whether only a body that is safe to repeat may run again after this error.
    private static func needsRepeatableBody(_ error: any Error) -> Bool {
        switch error {
        case RecipeError.outcomeUnknown: true
        case let error as ClientError:
            error.code != .connectionLost && error.code != .sessionExpired
        default: false
        }
    }

    /// Runs `body`, and restarts it in the same session after a lost reply. Throws instead if
    /// `body` has left ephemeral nodes behind: a second run would fail to create those nodes, and
    /// only closing the session removes them.
    private func runWhileUsable<Result: Sendable>(
        _ body: @escaping @Sendable (ZooKeeper) async throws -> Result, repeatable: Bool,
        logger: Logger?
    ) async throws -> Result {
        var delay = RestartDelay(configuration)
        while true {
            do {
                return try await runUntilExpiry(body)
            } catch  where !Task.isCancelled && Failure(error, in: self) == .lostReply {
                guard repeatable || !Self.needsRepeatableBody(error) else { throw error }
                try await delay.wait()
                try await readRetrying(.sync())
                guard try await readRetrying(.getEphemerals()).isEmpty else { throw error }
                logger?.notice(
                    "starting again in the same session", metadata: ["reason": "\(error)"])
            }
        }
    }

    func runUntilExpiry<Result: Sendable>(
        _ body: @escaping @Sendable (ZooKeeper) async throws -> Result
    ) async throws -> Result {
        try await supervised {
            try await body(self)
        } by: {
            for await state in self.states where state == .expired {
                throw ClientError(.sessionExpired)
            }
        }
    }

    /// Whether a new session can fix the error. If the error is `nameTaken` and one of the
    /// `predecessors` still owns the node, this method waits until the node is deleted.
    func isCuredByRenewal(_ error: any Error, predecessors: [SessionID]) async -> Bool {
        if Failure(error, in: self) != nil {
            return state == .expired || !(state.isFinal || users.isStopping)
        }
        switch error {
        // An earlier session has connected, so a timeout does not indicate a wrong connect string.
        case let error as ClientError where !predecessors.isEmpty:
            return error.code == .timedOut && !error.isFromConnectionWait
        case RecipeError.nameTaken(let path) where !predecessors.isEmpty:
            do throws(ClientError) {
                guard let stat = try await readRetrying(.exists(path)) else { return true }
                guard predecessors.contains(SessionID(stat.ephemeralOwner)) else { return false }
                try await untilGone(path, czxid: stat.czxid)
                return true
            } catch {
                return error.code == .sessionExpired
            }
        default: return false
        }
    }
}
