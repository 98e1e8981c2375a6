public import AviaryClient

/// Leader election: one process leads, and the next in line takes over when it resigns or fails.
///
/// ```swift
/// let latch = LeaderLatch(zk, at: "/scheduler/leader", id: "host-7:8080")
/// while !Task.isCancelled {
///     try await latch.run { grant in try await schedule(term: grant.token) }
/// }
/// ```
///
/// <doc:Leaders> describes its nodes, its writes, and the Curator and kazoo recipes that can take
/// part in the same election.
public struct LeaderLatch: Sendable {
    /// The Curator or kazoo recipe to interoperate with. Use one layout per path: different layouts
    /// do not exclude each other.
    public enum Layout: Sendable {
        /// Curator's `LeaderLatch`.
        case latch
        /// Curator's `LeaderSelector`, which is a mutex, so ``Lock`` and `InterProcessMutex` on
        /// this path compete too.
        case selector
        /// kazoo's `Election`.
        case kazoo
    }

    public var path: Path { queue.path }
    private let queue: LockQueue

    /// - `id`: the description of this process that other participants see, such as its
    ///   address; nil uses ``LockOptions/data``.
    public init(
        _ zk: ZooKeeper, at path: Path, id: String? = nil, layout: Layout = .latch,
        options: LockOptions = LockOptions()
    ) {
        let names: LockLayout = layout == .kazoo ? .kazoo : .curator
        self.init(zk, at: path, id: id, layout: layout, names: names, options: options)
    }

    /// An election whose nodes are named for Curator's `LeaderLatch`, for kazoo's `Election`, or for both.
    package init(
        _ zk: ZooKeeper, at path: Path, id: String?, layout: Layout = .latch, names: LockLayout,
        options: LockOptions
    ) {
        var options = options
        options.data = id ?? options.data
        queue = LockQueue(zk, path, layout == .latch ? .latch : .mutex, names, options)
    }

    /// Waits for leadership, runs `body` while this process leads, and resigns. Calling the method
    /// again rejoins the election at the end of the queue.
    ///
    /// If leadership is lost, or cannot be confirmed in time, `body` is cancelled before another
    /// process can become the leader. With the trait `ServiceLifecycle`, a graceful shutdown cancels the wait.
    ///
    /// - Parameters:
    ///   - timeout: the limit for the wait, not for `body`.
    ///   - body: receives the grant. Its ``Grant/token`` is the term, which increases with each
    ///     leader.
    /// - Throws: the errors of ``Lock/withLock(timeout:_:)``.
    @discardableResult
    public func run<Result: Sendable>(
        timeout: Duration? = nil,
        @_inheritActorContext _ body: @escaping @Sendable (Grant) async throws -> Result
    ) async throws -> Result {
        try await queue.hold(timeout, isElection: true, body)
    }

    /// The leader and the waiting processes, in order.
    public func participants() async throws(ClientError) -> [Contender] {
        try await queue.zk.contenders(at: path)
    }

    /// The current leader, then each new leader; nil while there is no leader. Processes that do
    /// not take part in the election can use this sequence too.
    ///
    /// It watches only the leader's node, or the latch's path while there is no leader.
    public var leaders: Updates<Contender?> {
        Updates { [zk = queue.zk, path] in
            var search = LeaderSearch(zk: zk, path: path)
            return { try await search.next() }
        }
    }
}

/// Tracks the first contender in the queue.
private struct LeaderSearch {
    let zk: ZooKeeper
    let path: Path
    /// The last reported leader, and the watch that fires when it may have changed.
    private var last: (leader: Contender?, watch: Watch)?

    init(zk: ZooKeeper, path: Path) {
        self.zk = zk
        self.path = path
    }

    /// Returns the next leader, or `.some(nil)` if there is no leader. Returns nil when the task is
    /// cancelled or the session is closed.
    mutating func next() async throws -> Contender?? {
        while true {
            if let last {
                var events = last.watch.makeAsyncIterator()
                guard try await events.next() != nil else { return nil }
            }
            let newest = try await find()
            let isNew = last.map { $0.leader != newest.leader } ?? true
            last = newest
            if isNew { return .some(newest.leader) }
        }
    }

    private func find() async throws -> (leader: Contender?, watch: Watch) {
        while true {
            do throws(ClientError) {
                let names = try await zk.readRetrying(.getChildren(path))
                if let first = names.compactMap({ ContenderName($0) }).min() {
                    if let found = try await watch(first) { return found }
                    continue
                }
                let children = try await zk.readRetrying(.getChildrenAndWatch(path))
                if !children.value.names.contains(where: { ContenderName($0) != nil }) {
                    return (nil, children.watch)
                }
            } catch {
                guard error.refusal == .noNode else { throw error }
                // Either the leader's node or the parent was deleted.
                let parent = try await zk.readRetrying(.existsAndWatch(path))
                if parent.value == nil { return (nil, parent.watch) }
            }
        }
    }

    /// Returns nil if an unreadable leader has left meanwhile.
    private func watch(_ name: ContenderName) async throws(ClientError) -> (Contender?, Watch)? {
        do throws(ClientError) {
            let node = try await zk.readRetrying(.getDataAndWatch(path / name.name))
            let (text, stat) = (node.value.text, node.value.stat)
            return (Contender(name, at: path, text: text, stat, isHolding: true), node.watch)
        } catch {
            guard zk.skips(path / name.name, after: error) else { throw error }
        }
        let children = try await zk.readRetrying(.getChildrenAndWatch(path))
        guard children.value.names.contains(name.name) else { return nil }
        return (Contender(name, at: path, text: "", nil, isHolding: true), children.watch)
    }
}
