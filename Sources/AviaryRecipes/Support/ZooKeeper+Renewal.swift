public import AviaryClient
public import Logging

extension ZooKeeper {
    /// Keeps a service running across session expiries: runs `body` with a session, and again with
    /// a new session whenever `body` has lost its session or a lock.
    ///
    /// `body` is cancelled when its session expires, and always ends before it starts again. Restarts are logged,
    /// and back off by `ClientConfiguration.backoff`.
    ///
    /// - Returns: the result of `body`, once it returns while its session lives.
    /// - Throws: any error of `body` other than an expired session, a lost connection, ``RecipeError/lockLost(_:)``
    ///   and ``SessionGuard/Loss``.
    @discardableResult
    public static func withSessionRenewal<Result: Sendable>(
        _ connectString: String, configuration: ClientConfiguration = ClientConfiguration(),
        logger: Logger? = nil,
        @_inheritActorContext _ body: @escaping @Sendable (ZooKeeper) async throws -> Result
    ) async throws -> Result {
        var configuration = configuration
        var recent: [SessionID] = []
        var backoff = configuration.backoff.initial
        while true {
            let start = ContinuousClock.now
            let result: Result? = try await withSession(
                connectString, configuration: configuration, logger: logger
            ) { zk in
                do {
                    return try await zk.runUntilExpiry(body)
                } catch {
                    guard !Task.isCancelled, await zk.isCuredByRenewal(error, predecessors: recent)
                    else { throw error }
                    logger?.notice(
                        "starting again with a new session", metadata: ["reason": "\(error)"])
                    recent = recent.suffix(rememberedSessions - 1) + [zk.sessionID]
                    return nil
                }
            }
            if let result { return result }
            configuration.resuming = nil
            if .now - start > configuration.sessionTimeout {
                backoff = configuration.backoff.initial
            }
            try await Task.sleep(for: backoff * Double.random(in: 0.5...1), clock: .continuous)
            backoff = min(backoff * 2, configuration.backoff.maximum)
        }
    }

    private static let rememberedSessions = 64

    private func runUntilExpiry<Result: Sendable>(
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

    /// Whether a new session can fix the error. If a node still belongs to an earlier session,
    /// whose life an outage can extend by one timeout, this method waits until the node is deleted.
    private func isCuredByRenewal(_ error: any Error, predecessors: [SessionID]) async -> Bool {
        switch error {
        case RecipeError.lockLost, is SessionGuard.Loss:
            return state != .closed && state != .authenticationFailed
        case let error as ClientError:
            return error.code == .sessionExpired || error.code == .connectionLost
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
