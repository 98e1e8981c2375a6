public import AviaryClient

extension OwnedState {
    /// Yields the state of an object whose owner is named by another node: for example, a port's
    /// state as reported by the host that the port is bound to. State from a previous owner is
    /// ignored.
    ///
    /// - `key`: a key with a single value.
    /// - `binding`: the node that names the namespace. If this node does not exist, there is no
    ///   state.
    /// - `namespace`: derives the namespace from the node's text; nil for none.
    public func updates(
        _ key: StateKey, of type: String, _ id: String, boundBy binding: Path,
        namespace: @escaping @Sendable (String) -> String? = { $0 }
    ) -> Updates<Value> {
        precondition(key.policy != .multiple, "only a key with one value can be followed")
        return Updates { [self] in
            var copy = FollowedCopy(zk, binding) { node in
                namespace(node.text).map { path(key, type, id, $0) }
            }
            return { try await copy.next() ? Value(copy.node) : nil }
        }
    }
}

/// A cached node whose path is determined by another node, the binding.
private struct FollowedCopy {
    private enum Part { case binding, target }

    private let zk: ZooKeeper
    private let find: @Sendable (CachedNode) -> Path?
    private var binding: NodeCopy
    private var target: NodeCopy?
    private var isRead = false

    init(_ zk: ZooKeeper, _ binding: Path, find: @escaping @Sendable (CachedNode) -> Path?) {
        self.zk = zk
        self.find = find
        self.binding = NodeCopy(zk, binding)
    }

    /// The target node; nil if it does not exist or the binding names no target.
    var node: CachedNode? { target?.node }

    /// Behaves like ``NodeCopy/next()``.
    mutating func next() async throws -> Bool {
        if !isRead {
            isRead = true
            _ = try await binding.refresh()
            _ = try await follow()
            return true
        }
        while true {
            let outdated = try await outdatedParts()
            if outdated.isEmpty { return false }
            if outdated.contains(.binding), try await binding.refresh(), try await follow() {
                return true
            }
            if outdated.contains(.target), try await target?.refresh() == true { return true }
        }
    }

    /// - Returns: whether the binding now names a different target.
    private mutating func follow() async throws(ClientError) -> Bool {
        let path = binding.node.flatMap(find)
        if path == target?.path { return false }
        target = path.map { NodeCopy(zk, $0) }
        _ = try await target?.refresh()
        return true
    }

    /// Waits until a watch fires. Returns an empty set on cancellation or at the session's end.
    private func outdatedParts() async throws -> Set<Part> {
        try await withThrowingTaskGroup(of: Part?.self) { [binding, target] group in
            group.addTask { try await binding.isOutdated() ? .binding : nil }
            if let target { group.addTask { try await target.isOutdated() ? .target : nil } }
            var parts: Set<Part> = []
            // Also collect the other task's event, if any. A one-shot watch delivers its event only
            // once, so it would otherwise be lost.
            while let part = try await group.next() {
                if let part { parts.insert(part) }
                group.cancelAll()
            }
            return parts
        }
    }
}
