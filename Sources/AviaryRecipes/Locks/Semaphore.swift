public import AviaryClient

/// Admits a limited number of holders at a time, across all processes: Curator's
/// `InterProcessSemaphoreV2`.
///
/// <doc:Locks> describes its nodes and its writes.
public struct Semaphore: Sendable {
    /// The number of leases. The semaphore does not store it, so if its clients pass different
    /// limits, the largest one takes effect.
    public enum Limit: Sendable {
        case fixed(Int)
        /// A limit stored in a node, in the format of Curator's `SharedCount`: four bytes,
        /// big-endian.
        case shared(Path)
    }

    public let path: Path
    public let limit: Limit
    private let zk: ZooKeeper
    private let turns: LockQueue
    private let leases: LockQueue

    public init(
        _ zk: ZooKeeper, at path: Path, limit: Limit, options: LockOptions = LockOptions()
    ) {
        self.zk = zk
        self.path = path
        self.limit = limit
        turns = LockQueue(zk, path / "locks", .mutex, .curator, options)
        leases = LockQueue(zk, path / "leases", .lease, .curator, options)
    }

    /// Waits for a lease, runs `body` while it is held, and releases it. Timeouts, cancellation and
    /// errors are the same as for ``Lock/withLock(timeout:_:)``.
    ///
    /// Tokens are unordered among concurrent holders.
    ///
    /// - Throws: also ``RecipeError/unreadable(_:_:)``, if the path belongs to another recipe, or a
    ///   shared limit is not a number.
    public func withLease<Result: Sendable>(
        timeout: Duration? = nil,
        @_inheritActorContext _ body: @escaping @Sendable (Grant) async throws -> Result
    ) async throws -> Result {
        let ticket = try await zk.waiting(at: path, within: timeout) { mayBlock in
            try await refuseOtherRecipes()
            // The inner lock keeps waiters in order, so that only the first waiter watches the
            // leases.
            let turn = try await takeTurn(mayBlock: mayBlock)
            let lease = await outcome {
                try await leases.take(mayBlock: mayBlock) { names, _ in
                    try await obstacle(names.count)
                }
            }
            do {
                try await turns.leave(turn)
            } catch {
                if case .success(let ticket) = lease { try await leases.leave(ticket) }
                throw error
            }
            return try lease.get()
        } discard: {
            try await leases.leave($0)
        }
        return try await leases.hold(ticket) { hold in
            try await hold.begin(body)
        }
    }

    /// The current holders.
    public func holders() async throws(ClientError) -> [Contender] {
        var all = try await zk.contenders(at: leases.path, capacity: .max)
        // Exclude the first waiter. It has already created its lease node, and is recognizable
        // because it holds the inner lock until a lease is free.
        guard let last = all.last, let turn = try await zk.contenders(at: turns.path).first else {
            return all
        }
        if turn.session == last.session, turn.token < last.token { all.removeLast() }
        return all
    }

    /// Takes the inner lock. While leases are available, each contender holds the inner lock only
    /// briefly, so even a non-blocking call waits for the lock.
    private func takeTurn(mayBlock: Bool) async throws -> Ticket {
        try await turns.take(mayBlock: true) { names, own in
            guard let wait = turns.predecessor(among: names, of: own) else { return nil }
            if mayBlock { return wait }
            return {
                try await race(wait) {
                    while true {
                        let (children, watch) = try await zk.childrenAndWatch(leases.path)
                        if try await obstacle((children?.names.count ?? 0) + 1) != nil {
                            throw RecipeError.timedOut
                        }
                        try await watch.nextEvent()
                    }
                }
            }
        }
    }

    /// Throws if the path has children from another recipe. kazoo's semaphore keeps its leases
    /// directly under the path, so neither implementation would count the other's leases.
    private func refuseOtherRecipes() async throws {
        let names = try await zk.readIfExists(.getChildren(path)) ?? []
        if let foreign = names.first(where: { $0 != "locks" && $0 != "leases" }) {
            throw RecipeError.unreadable(
                path / foreign, "the node does not belong to this semaphore; use another path")
        }
    }
}

// MARK: The limit

extension Semaphore {
    /// - Parameter count: the number of leases, including the requested one.
    private func obstacle(_ count: Int) async throws -> Obstacle? {
        switch limit {
        case .fixed(let limit):
            if count <= limit { return nil }
            return {
                try await waitForLeases(limit)
                return false
            }
        case .shared(let node):
            let limit = try await zk.readRetrying(.getDataAndWatch(node))
            let number = try Self.number(limit.value, at: node)
            if count <= number { return nil }
            return {
                try await race {
                    try await waitForLeases(number)
                } against: {
                    try await limit.watch.nextEvent()
                }
                return false
            }
        }
    }

    /// Returns when the leases change, or immediately if they are within the limit.
    private func waitForLeases(_ limit: Int) async throws {
        let leases = try await zk.readRetrying(.getChildrenAndWatch(leases.path))
        if leases.value.names.count <= limit { return }
        for try await _ in leases.watch { return }
    }

    private static func number(_ node: NodeData, at path: Path) throws(RecipeError) -> Int {
        guard node.data.count == 4 else {
            throw .unreadable(path, "a shared limit has four bytes, as Curator's SharedCount")
        }
        return Int(node.data.reduce(Int32(0)) { $0 << 8 | Int32($1) })
    }
}
