public import AviaryClient
import Synchronization

/// An in-memory copy of a subtree, kept up to date while a closure runs.
///
/// Layout: none; the cache never creates its root. Reads: one for each node initially and after
/// each reconnect, then one for each change. Notifications: one for each change, through one
/// persistent recursive watch, which needs ZooKeeper 3.6.
public final class TreeCache: Sendable {
    /// The contents of the cache at one moment. While you hold a snapshot, the next change copies
    /// the cache's index.
    public struct Snapshot: Sendable {
        public internal(set) var nodes: [Path: CachedNode] = [:]
        /// Whether changes may be missing, because the connection is down or has just been
        /// restored, or the root cannot be read.
        public internal(set) var isStale = false
        /// The nodes that are missing because this session is not allowed to read them.
        public let unreadable: Set<Path>

        fileprivate init(_ state: Replica<Path, CachedNode>.State) {
            nodes = state.entries
            isStale = state.isStale
            unreadable = state.unreadable
        }
    }

    /// The changes since a reader's previous update.
    public struct Update: Sendable {
        public let snapshot: Snapshot
        /// The changes since the previous snapshot, by path. The first update reports all nodes as
        /// added.
        public let changes: [CacheChange]
    }

    public let root: Path
    private let replica: Replica<Path, CachedNode>
    private let childPaths = Mutex<[Path: Set<Path>]>([:])

    private init(_ zk: ZooKeeper, _ root: Path) {
        self.root = root
        replica = Replica(zk)
    }

    /// Loads the cache, then runs `body`. Do not use the cache afterwards.
    ///
    /// If the session ends, `body` continues with a cache that remains stale.
    ///
    /// - Throws: also `.refused(.noAuth)`, if a node is unreadable during the first load, and the
    ///   session is not configured to skip such nodes.
    public static func withCache<Result>(
        _ zk: ZooKeeper, of root: Path, extent: CacheExtent = .tree,
        _ body: (TreeCache) async throws -> Result
    ) async throws -> Result {
        try await withCache(zk, of: root, extent: extent, unreadable: zk.unreadableNodes, body)
    }

    /// Loads the cache, then runs `body`.
    ///
    /// - `unreadable`: what to do about unreadable nodes below the root during the first
    ///   load. Afterwards they are always skipped.
    public static func withCache<Result>(
        _ zk: ZooKeeper, of root: Path, extent: CacheExtent = .tree, unreadable: UnreadableNodes,
        _ body: (TreeCache) async throws -> Result
    ) async throws -> Result {
        let cache = TreeCache(zk, root)
        var copy = TreeCopy(zk, root, extent)
        copy.whenUnreadable = unreadable
        cache.store(try await copy.next(), of: copy)
        return try await cache.replica.run(following: copy, at: root) {
            try await body(cache)
        } advance: { copy throws(ClientError) in
            cache.store(try await copy.next(willReload: cache.replica.markStale), of: copy)
        }
    }

    public var snapshot: Snapshot { replica.state.read(Snapshot.init) }

    func readIfNewer(than seen: inout UInt64, _ body: (Snapshot) -> Void) {
        replica.state.readIfNewer(than: &seen) { body(Snapshot($0)) }
    }

    /// The nodes that are missing because their ACLs do not allow this session to read them. The
    /// cache tries them again every five seconds.
    public var unreadable: Set<Path> { replica.state.read(\.unreadable) }

    /// Whether changes may be missing.
    public var isStale: Bool { replica.state.read(\.isStale) }

    /// The node as it was last read. The child-related fields of its stat may be outdated, because
    /// the cache does not reread a parent when a child is created.
    public subscript(path: Path) -> CachedNode? { replica.state.read { $0.entries[path] } }

    /// The direct children of a node, sorted by name.
    public func children(of path: Path) -> [CachedNode] {
        childPaths.withLock { ($0[path] ?? []).compactMap { self[$0] } }.sorted {
            $0.path < $1.path
        }
    }

    /// Yields the whole contents first, then the changes since the reader's previous update. Also
    /// reports when the cache becomes stale, and when it is up to date again.
    public var updates: Updates<Update> {
        Updates { [replica] in
            let reader = Replica.Reader(replica)
            return {
                try await reader.next { state, old in
                    let changes = old.map { CacheChange(path: $0, old: $1, new: state.entries[$0]) }
                    return Update(
                        snapshot: Snapshot(state),
                        changes: changes.sorted { $0.path < $1.path })
                }
            }
        }
    }

    private func store(_ changes: [Path: CachedNode?], of copy: TreeCopy) {
        childPaths.withLock { index in
            for (path, node) in changes {
                guard path != .root, let parent = path.parent else { continue }
                if node == nil {
                    index[parent]?.remove(path)
                } else {
                    index[parent, default: []].insert(path)
                }
                if index[parent]?.isEmpty == true { index[parent] = nil }
            }
            replica.apply(changes, unreadable: copy.unreadable)
        }
    }
}
