public import AviaryClient

/// Which failures `ZooKeeper.withRetries` retries, and how often. Every policy retries after a lost
/// reply.
public struct RetryPolicy: Sendable {
    /// Whether to retry after ``RecipeError/lockLost(_:)`` too.
    public var retriesLostLocks: Bool
    /// The maximum number of attempts; nil retries for as long as the session lives.
    public var maximumAttempts: Int?
    /// The delay between attempts; nil for the session's `ClientConfiguration.backoff`.
    public var backoff: Backoff?

    public init(
        retriesLostLocks: Bool = false, maximumAttempts: Int? = nil, backoff: Backoff? = nil
    ) {
        self.retriesLostLocks = retriesLostLocks
        self.maximumAttempts = maximumAttempts
        self.backoff = backoff
    }

    /// For work that acquires a lock, leadership or a claim, and should reacquire it after a loss.
    public static let includingLostLocks = RetryPolicy(retriesLostLocks: true)

    func retries(_ failure: Failure?, afterAttempt attempt: Int) -> Bool {
        attempt < maximumAttempts ?? .max
            && (failure == .lostReply || failure == .lostLock && retriesLostLocks)
    }
}
