public import AviaryClient

/// A set of locks that are held together: either all are acquired, or none.
///
/// The locks are acquired in path order, so that two overlapping sets never deadlock. See
/// <doc:Locks>.
public struct LockSet: Sendable {
    /// The paths, in the order in which they are locked.
    public let paths: [Path]
    private let locks: [Lock]

    public init(
        _ zk: ZooKeeper, at paths: some Collection<Path>, layout: LockLayout = .curator,
        options: LockOptions = LockOptions()
    ) {
        self.paths = Set(paths).sorted()
        locks = self.paths.map { Lock(zk, at: $0, layout: layout, options: options) }
    }

    /// Runs `body` while all locks are held, and cancels it if one of them is lost.
    ///
    /// - Parameters:
    ///   - timeout: the limit for acquiring all the locks.
    ///   - body: receives a grant for each path.
    /// - Throws: the errors of ``Lock/withLock(timeout:_:)``. In that case, no lock is held.
    public func withLocks<Result: Sendable>(
        timeout: Duration? = nil,
        @_inheritActorContext _ body: @escaping @Sendable ([Path: Grant]) async throws -> Result
    ) async throws -> Result {
        try await take(locks[...], [:], timeout, body)
    }

    private func take<Result: Sendable>(
        _ rest: ArraySlice<Lock>, _ grants: [Path: Grant], _ timeout: Duration?,
        _ body: @escaping @Sendable ([Path: Grant]) async throws -> Result
    ) async throws -> Result {
        guard let lock = rest.first else { return try await body(grants) }
        let start = ContinuousClock.now
        return try await lock.withLock(timeout: timeout) { grant in
            var grants = grants
            grants[lock.path] = grant
            let remaining = timeout.map {
                $0 > .zero ? max($0 - (.now - start), .nanoseconds(1)) : $0
            }
            return try await take(rest.dropFirst(), grants, remaining, body)
        }
    }
}
