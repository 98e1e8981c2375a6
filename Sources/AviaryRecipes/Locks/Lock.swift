public import AviaryClient

/// A distributed mutex that also excludes Curator's `InterProcessMutex`. It is granted in request
/// order.
///
/// ```swift
/// try await Lock(zk, at: "/locks/report").withLock { grant in
///     try await storage.write(report, fence: grant.token)
/// }
/// ```
///
/// The lock is reentrant: within `body`, the same task and its children can take it again without
/// waiting.
///
/// <doc:Locks> describes its nodes, its writes, and the other clients' locks that it is compatible
/// with.
public struct Lock: Sendable {
    public var path: Path { queue.path }
    private let queue: LockQueue

    public init(
        _ zk: ZooKeeper, at path: Path, layout: LockLayout = .curator,
        options: LockOptions = LockOptions()
    ) {
        queue = LockQueue(zk, path, .mutex, layout, options)
    }

    /// Waits for the lock, runs `body` while it is held, and releases it.
    ///
    /// `body` is cancelled if the lock is lost, or cannot be confirmed in time. The method returns
    /// or throws after `body` has ended and the lock's node is deleted or its session has ended,
    /// even in a cancelled task. The exception is a timeout, after which the method does not wait
    /// for an unreachable server.
    ///
    /// - Parameters:
    ///   - timeout: the limit for the wait, not for `body`. With zero, the lock is taken only if it
    ///     is free.
    ///   - body: receives the proof that the lock is held.
    /// - Throws: ``RecipeError/timedOut``, ``RecipeError/lockLost(_:)``,
    ///   ``RecipeError/numbersExhausted(_:)``, a `CancellationError`, the client's error, or the
    ///   error of `body`.
    public func withLock<Result: Sendable>(
        timeout: Duration? = nil,
        @_inheritActorContext _ body: @escaping @Sendable (Grant) async throws -> Result
    ) async throws -> Result {
        try await queue.hold(timeout, body)
    }

    /// The holder and the waiting clients, in order.
    public func contenders() async throws(ClientError) -> [Contender] {
        try await queue.zk.contenders(at: path)
    }
}
