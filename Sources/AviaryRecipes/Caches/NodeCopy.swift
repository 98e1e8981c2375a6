import AviaryClient

/// A copy of one node, and the one-shot watch that tells when it is old.
struct NodeCopy {
    let path: Path
    private let zk: ZooKeeper
    /// Nil if there is no node.
    private(set) var node: CachedNode?
    private var watch: Watch?
    private var isRead = false

    init(_ zk: ZooKeeper, _ path: Path) {
        self.zk = zk
        self.path = path
    }

    /// Returns when the copy is another: at first when it is read, then after each change.
    ///
    /// - Returns: false at the end of the session, or when the task is cancelled.
    mutating func next() async throws(ClientError) -> Bool {
        while true {
            if watch != nil, try await !isOutdated() { return false }
            if try await refresh() { return true }
        }
    }

    /// Returns when there may be something new. Ask once, and then refresh.
    ///
    /// - Returns: false at the end of the session, or when the task is cancelled.
    func isOutdated() async throws(ClientError) -> Bool {
        var events = watch?.makeAsyncIterator()
        return try await events?.next() != nil
    }

    /// Reads the node, and sets the next watch.
    ///
    /// - Returns: whether it is another than before.
    mutating func refresh() async throws(ClientError) -> Bool {
        let old = node
        while try await !read() {}
        defer { isRead = true }
        return !isRead || old?.stat.mzxid != node?.stat.mzxid
    }

    /// - Returns: false if the node was made while it was being looked for.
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
