import AviaryClient

/// The part of a tree that a cache holds.
public enum CacheExtent: Sendable {
    /// The children of the node.
    case children
    /// The node and everything below it.
    case tree
}

/// A replica of a subtree, which advances from one server state to a later one.
///
/// An event only names a node to read. The read may reflect a later transaction, whose other nodes
/// must then be read too, so reading continues in rounds until no transaction is partially applied.
struct TreeCopy {
    /// Under a steady stream of writes, a copy that need not be atomic stops after this many rounds.
    private static let maximumRounds = 4

    let root: Path
    private let zk: ZooKeeper
    private let extent: CacheExtent
    private let isAtomic: Bool
    private var events: TreeEvents
    private(set) var nodes: [Path: CachedNode] = [:]
    /// The highest zxid reflected in `nodes`.
    private var horizon = Zxid.zero

    init(_ zk: ZooKeeper, _ root: Path, _ extent: CacheExtent, isAtomic: Bool = false) {
        self.zk = zk
        self.root = root
        self.extent = extent
        self.isAtomic = isAtomic
        events = TreeEvents(zk, root, extent)
    }

    /// Waits for changes, and applies all that have arrived. The result may be empty on the first
    /// call and after a reload.
    ///
    /// - Returns: the changed nodes; nil for deleted ones.
    @discardableResult
    mutating func next(willReload: () -> Void = {}) async throws(ClientError) -> [Path: CachedNode?]
    {
        while true {
            try await events.wait()
            var before: [Path: CachedNode?] = [:]
            var active: Set<Path> = []
            var hasReloaded = false
            for round in 1... {
                horizon = max(horizon, events.pending.last?.zxid ?? .zero)
                // Nodes that keep changing are read together, which leaves little time for a write in between.
                if !isAtomic || round == 2 { active = [] }
                active.formUnion(events.pending.map(\.path))
                let isReload = events.needsReload
                if isReload { willReload() }
                let found =
                    isReload
                    ? try await readAll()
                    : try await zk.readNodes(Array(active), scope: .background)
                store(found, replacing: isReload ? Set(nodes.keys) : active, before: &before)
                hasReloaded = hasReloaded || isReload
                let isWhole = settle { isReload || active.contains($0) }
                if isWhole || !isAtomic && round >= Self.maximumRounds { break }
            }
            let changed = before.filter { $0.value?.stat.mzxid != nodes[$0.key]?.stat.mzxid }.keys
            if hasReloaded || !changed.isEmpty {
                return Dictionary(uniqueKeysWithValues: changed.map { ($0, nodes[$0]) })
            }
        }
    }

    private mutating func store(
        _ found: [CachedNode], replacing paths: Set<Path>, before: inout [Path: CachedNode?]
    ) {
        for path in paths.union(found.map(\.path)) {
            let old = nodes.removeValue(forKey: path)
            if before.index(forKey: path) == nil { before[path] = .some(old) }
        }
        for node in found {
            nodes[node.path] = node
            horizon = max(horizon, node.stat.mzxid)
        }
    }

    /// Keeps the new events that the reads did not already reflect.
    ///
    /// - Returns: whether all of these events are known to be newer than the copy. That cannot be
    ///   shown if the server sends no zxids (before 3.9) or the read found no node.
    private mutating func settle(wasRead: (Path) -> Bool) -> Bool {
        (events.pending, events.needsReload) = ([], false)
        events.collect()
        events.pending = events.pending.filter { event in
            event.zxid.map { $0 > nodes[event.path]?.stat.mzxid ?? .zero } ?? true
        }
        return !events.needsReload
            && events.pending.allSatisfy {
                $0.zxid ?? .zero > horizon && (nodes[$0.path] != nil || !wasRead($0.path))
            }
    }

    private func readAll() async throws(ClientError) -> [CachedNode] {
        var found: [CachedNode] = []
        var level =
            extent == .children ? try await zk.childPaths(of: [root], scope: .background) : [root]
        while !level.isEmpty {
            let read = try await zk.readNodes(level, scope: .background)
            found += read
            if extent == .children { break }
            let parents = read.filter { $0.stat.numChildren > 0 }.map(\.path)
            level = try await zk.childPaths(of: parents, scope: .background)
        }
        return found
    }
}
