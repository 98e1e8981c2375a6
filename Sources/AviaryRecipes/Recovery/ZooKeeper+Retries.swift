public import AviaryClient

extension ZooKeeper {
    /// Runs `body`, and retries it in the same session whenever it fails because of a lost reply: a
    /// lost connection, a request timeout, throttling, or ``RecipeError/outcomeUnknown(_:)``.
    ///
    /// `body` must be safe to repeat, because the failed write may have been applied. The session
    /// syncs with the leader before each retry, so `body` can check with a read whether the write
    /// took effect.
    ///
    /// - Throws: any other error of `body`, the error of the last attempt that the policy allows, a
    ///   cancellation, or the reason why the session ended.
    @discardableResult
    public func withRetries<Result>(
        _ policy: RetryPolicy = RetryPolicy(), _ body: () async throws -> Result
    ) async throws -> Result {
        var delay = RestartDelay(
            policy.backoff ?? configuration.backoff, resetAfter: configuration.sessionTimeout)
        var attempt = 0
        while true {
            attempt += 1
            do {
                return try await body()
            } catch {
                guard !Task.isCancelled,
                    policy.retries(Failure(error, in: self), afterAttempt: attempt)
                else { throw error }
            }
            try await delay.wait()
            try await readRetrying(.sync())
        }
    }
}
