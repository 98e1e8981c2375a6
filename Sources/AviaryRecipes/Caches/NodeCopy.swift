import AviaryClient

/// A cached node, and the one-shot watch that invalidates it.
struct NodeCopy {
    let path: Path
    private let zk: ZooKeeper
    /// The node as last read; nil if it does not exist.
    private(set) var node: CachedNode?
    private var watch: Watch?
    private var isRead = false

    init(_ zk: ZooKeeper, _ path: Path) {
        self.zk = zk
        self.path = path
    }

    /// Returns after the initial read, and then after each change.
    ///
    /// - Returns: false at the end of the session, or when the task is cancelled.
    mutating func next() async throws(ClientError) -> Bool {
        while true {
            if watch != nil, try await !isOutdated() { return false }
            if try await refresh() { return true }
        }
    }

    /// Waits for the watch to fire. Call it once per `refresh`.
    ///
    /// - Returns: false at the end of the session, or when the task is cancelled.
    func isOutdated() async throws(ClientError) -> Bool {
        var events = watch?.makeAsyncIterator()
        return try await events?.next() != nil
    }

    /// Reads the node, and sets the next watch.
    ///
    /// - Returns: whether the node changed.
    mutating func refresh() async throws(ClientError) -> Bool {
        let old = node
        while try await !read() {}
        defer { isRead = true }
        return !isRead || old?.stat.mzxid != node?.stat.mzxid
    }

    /// - Returns: false if the node was created between the two reads.
    private mutating func read() async throws(ClientError) -> Bool {
        if let found = try await zk.readIfExists(.getDataAndWatch(path)) {
            watch = found.watch
            node = CachedNode(path: path, data: found.value.data, stat: found.value.stat)
        } else {
            let missing = try await zk.readRetrying(.existsAndWatch(path))
            guard missing.value == nil else { return false }
            watch = missing.watch
            node = nil
        }
        return true
    }
}
