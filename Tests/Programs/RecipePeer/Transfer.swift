import AviaryClient
import AviaryRecipes

/// The ways in which a session can fill its own link with the data below a node.
struct Transfer {
    enum Kind: String {
        case cache, caches, listing, reads, writes
    }

    let zk: ZooKeeper
    let path: Path

    /// - Returns: the number of data bytes that were moved.
    func run(_ kind: Kind) async throws -> Int {
        switch kind {
        case .cache: return try await load(path)
        case .caches: return try await forEachChild { try await load($0) }
        case .listing:
            return try await zk.getChildrenWithData(path).reduce(0) { $0 + $1.data.count }
        case .reads: return try await forEachChild { try await zk.getData($0).data.count }
        case .writes:
            return try await forEachChild { child in
                let count = Int(try await zk.exists(child)?.dataLength ?? 0)
                try await zk.setData(child, [UInt8](repeating: 0, count: count))
                return count
            }
        }
    }

    private func load(_ root: Path) async throws -> Int {
        try await TreeCache.withCache(zk, of: root) { cache in
            cache.snapshot.nodes.values.reduce(0) { $0 + $1.data.count }
        }
    }

    /// Runs `body` for all children at once, and adds up its results.
    private func forEachChild(_ body: @escaping @Sendable (Path) async throws -> Int) async throws
        -> Int
    {
        try await withThrowingTaskGroup(of: Int.self) { group in
            for name in try await zk.getChildren(path) {
                group.addTask { try await body(path / name) }
            }
            return try await group.reduce(0, +)
        }
    }
}
