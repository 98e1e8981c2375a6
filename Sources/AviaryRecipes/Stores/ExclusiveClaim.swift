public import AviaryClient

/// Exclusive ownership of a resource, granted to the first client that claims it. For example, it
/// can decide which of several controllers is responsible for a switch.
///
/// The claim is a lock that wakes all waiting clients when it becomes free, and whose single node
/// names the owner. If many clients wait for one resource, use a ``Lock``.
///
/// Layout: one ephemeral node, with the owner's data. Writes: two for each owner. Notifications:
/// one for each waiting client, whenever the owner changes.
public struct ExclusiveClaim: Sendable {
    public let path: Path
    private let zk: ZooKeeper

    public init(_ zk: ZooKeeper, at path: Path) {
        self.zk = zk
        self.path = path
    }

    /// Waits until the resource is free, runs `body`, and releases the resource.
    ///
    /// - Parameters:
    ///   - data: the description of the owner that other clients see.
    ///   - body: receives the proof of ownership, and is cancelled before another client can own
    ///     the resource.
    /// - Throws: ``RecipeError/lockLost(_:)``, the client's error, or the error of `body`.
    public func run<Result: Sendable>(
        _ data: String,
        @_inheritActorContext _ body: @escaping @Sendable (Grant) async throws -> Result
    ) async throws -> Result {
        try await run(data, timeout: nil, body)
    }

    /// Like ``run(_:_:)``, with a timeout for the wait. With zero, the resource is claimed only if
    /// it is free.
    ///
    /// - Throws: also ``RecipeError/timedOut``.
    public func run<Result: Sendable>(
        _ data: String, timeout: Duration?,
        @_inheritActorContext _ body: @escaping @Sendable (Grant) async throws -> Result
    ) async throws -> Result {
        let node = try await zk.waiting(at: path, within: timeout) { mayBlock in
            do {
                return try await zk.createOwn(
                    path, Array(data.utf8), whenTaken: mayBlock ? .wait : .fail,
                    parents: .persistent)
            } catch RecipeError.nameTaken {
                throw RecipeError.timedOut
            }
        } discard: {
            try await zk.release($0)
        }
        return try await zk.whileHolding(node, body) { _ in try await zk.release(node) }
    }

    /// The current owner's data, then each new owner's data; nil while there is no owner.
    public var owners: Updates<String?> {
        Updates { [zk, path] in
            var copy = NodeCopy(zk, path)
            return { try await copy.next() ? .some(copy.node?.text) : nil }
        }
    }
}
