public import AviaryClient

extension ZooKeeper {
    /// Runs `body`, and retries it in the same session whenever it fails because of a lost reply: a
    /// lost connection, a request timeout, throttling, or ``RecipeError/outcomeUnknown(_:)``.
    ///
    /// `body` must be safe to repeat, because the failed write may have been applied. The session
    /// syncs with the leader before each retry, so `body` can check with a read whether the write
    /// took effect. That sync is part of the attempt: if it times out, the attempt has failed.
    ///
    /// - Throws: any other error of `body`, its last error when the attempts are used up, a
    ///   cancellation, or the reason why the session ended.
    @discardableResult
    public func withRetries<Result>(
        _ policy: RetryPolicy = RetryPolicy(), _ body: () async throws -> Result
    ) async throws -> Result {
        var delay = RestartDelay(
            policy.backoff ?? configuration.backoff, resetAfter: configuration.sessionTimeout)
        var attempt = 0
        // Unlike the error of a sync, this says whether a write may have been applied.
        var bodyError: (any Error)?
        while true {
            attempt += 1
            do {
                if attempt > 1 { _ = try await submit(.sync()).value }
                bodyError = nil
                return try await body()
            } catch {
                guard !Task.isCancelled, let failure = Failure(error, in: self),
                    failure != .lostSession
                else { throw error }
                guard policy.retries(failure, afterAttempt: attempt) else {
                    throw bodyError ?? error
                }
                bodyError = bodyError ?? error
            }
            try await delay.wait()
        }
    }
}
