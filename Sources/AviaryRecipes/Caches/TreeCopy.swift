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
/// A watch event carries no data, so the copy must read the node. The read may reflect a later
/// transaction, whose other nodes must then be read too, so reading continues in rounds until no
/// transaction is partially applied.
struct TreeCopy {
    /// The maximum number of read rounds for a non-atomic copy, which could otherwise loop forever
    /// under a steady stream of writes. Rounds are counted since the last reconnect.
    private static let maximumRounds = 4
    /// An atomic copy never exposes a partial transaction. It gives up on reaching a consistent
    /// state only after at least this many read rounds and one session timeout.
    private static let minimumAtomicRounds = 64
    /// How often unreadable nodes are polled. Servers send no watch events for unreadable nodes or
    /// for ACL changes.
    private static let probeInterval = Duration.seconds(5)

    let root: Path
    /// How to handle unreadable nodes below the root in the first load. Later they are skipped.
    /// An unreadable root is always an error.
    var whenUnreadable: UnreadableNodes
    private let zk: ZooKeeper
    private let extent: CacheExtent
    private let isAtomic: Bool
    private var events: TreeEvents
    private(set) var nodes: [Path: CachedNode] = [:]
    private(set) var unreadable: Set<Path> = []
    /// The previous value of each node that was reread since `next` last returned.
    private var before: [Path: CachedNode?] = [:]
    /// The highest zxid reflected in `nodes`.
    private var horizon = Zxid.zero
    private var nextProbe = ContinuousClock.now + probeInterval

    init(_ zk: ZooKeeper, _ root: Path, _ extent: CacheExtent, isAtomic: Bool = false) {
        self.zk = zk
        self.root = root
        self.extent = extent
        self.isAtomic = isAtomic
        whenUnreadable = zk.unreadableNodes
        events = TreeEvents(zk, root, extent)
    }

    /// Waits for changes, and applies all that have arrived. The result may be empty on the first
    /// call, after a reload, and when ``unreadable`` has changed. After an error, the next call reloads.
    ///
    /// - Returns: the changed nodes; nil for deleted ones.
    @discardableResult
    mutating func next(willReload: () -> Void = {}) async throws(ClientError) -> [Path: CachedNode?]
    {
        while true {
            let wasUnreadable = unreadable
            let hasReloaded: Bool
            do throws(ClientError) {
                try await events.wait(until: unreadable.isEmpty ? nil : nextProbe)
                try await probeIfDue()
                hasReloaded = try await catchUp(willReload: willReload)
            } catch {
                events.needsReload = true
                throw error
            }
            let changed = before.filter { $0.value?.stat.mzxid != nodes[$0.key]?.stat.mzxid }.keys
            (before, whenUnreadable) = ([:], .skip)
            if hasReloaded || !changed.isEmpty || unreadable != wasUnreadable {
                return Dictionary(uniqueKeysWithValues: changed.map { ($0, nodes[$0]) })
            }
        }
    }

    /// - Returns: whether everything was read again.
    private mutating func catchUp(willReload: () -> Void) async throws(ClientError) -> Bool {
        let deadline = ContinuousClock.now + zk.negotiatedTimeout
        var active: Set<Path> = []
        var hasReloaded = false
        var history = TreeHistory()
        if isAtomic { history.record(events.pending) }
        var (round, renewals) = (0, events.renewals)
        while true {
            round += 1
            horizon = max(horizon, events.pending.last?.zxid ?? .zero)
            // From round 2 on, an atomic copy accumulates the changed paths and rereads them all in
            // one batch, which leaves little time for a write between the reads.
            if !isAtomic || round == 2 { active = [] }
            active.formUnion(events.pending.map(\.path))
            let isReload = events.needsReload
            if isReload {
                willReload()
                history = TreeHistory()
                hasReloaded = true
            }
            let found = isReload ? try await readAll() : try await read(Array(active))
            if isAtomic {
                for node in isReload ? [] : active.compactMap({ nodes[$0] }) {
                    history.record(node)
                }
                for node in found { history.record(node) }
            }
            store(found, replacing: isReload ? Set(nodes.keys) : active)
            (events.pending, events.needsReload) = ([], false)
            events.collect()
            if isAtomic { history.record(events.pending) }
            if events.renewals != renewals { (round, renewals) = (0, events.renewals) }
            if settle(wasRead: { isReload || active.contains($0) }) { break }
            if isAtomic ? rewind(in: history) : round >= Self.maximumRounds { break }
            if round >= Self.minimumAtomicRounds, .now > deadline {
                throw ClientError(
                    .timedOut, operation: "read", path: root,
                    detail: "the nodes change too fast to be read consistently; try again later")
            }
        }
        return hasReloaded
    }

    private mutating func store(_ found: [CachedNode], replacing paths: Set<Path>) {
        for path in paths.union(found.map(\.path)) {
            let old = nodes.removeValue(forKey: path)
            if before.index(forKey: path) == nil { before[path] = .some(old) }
        }
        for node in found {
            nodes[node.path] = node
            horizon = max(horizon, node.stat.mzxid)
        }
    }

    /// Drops the pending events whose changes the reads already reflect.
    ///
    /// - Returns: whether all remaining events are known to be newer than the copy. This cannot be
    ///   determined if the server sends no zxids (before 3.9), or if an event's node was read and
    ///   did not exist.
    private mutating func settle(wasRead: (Path) -> Bool) -> Bool {
        events.pending = events.pending.filter { event in
            event.zxid.map { $0 > nodes[event.path]?.stat.mzxid ?? .zero } ?? true
        }
        return !events.needsReload
            && events.pending.allSatisfy {
                $0.zxid ?? .zero > horizon && (nodes[$0.path] != nil || !wasRead($0.path))
            }
    }

    /// Rolls the copy back to the newest consistent state in the history.
    ///
    /// - Returns: false if there is none.
    private mutating func rewind(in history: TreeHistory) -> Bool {
        guard !events.needsReload, let cut = history.newestCut(upTo: horizon, current: nodes) else {
            return false
        }
        store(cut.nodes.values.compactMap { $0 }, replacing: Set(cut.nodes.keys))
        horizon = cut.zxid
        events.pending = cut.laterEvents
        return true
    }
}

// MARK: Reading

extension TreeCopy {
    private mutating func readAll() async throws(ClientError) -> [CachedNode] {
        var denied: Set<Path> = []
        var found =
            extent == .children
            ? try await zk.childNodes(of: [root], scope: .background) { skip($0, into: &denied) }
            : try await zk.readNodes([root], scope: .background)
        var parents = extent == .children ? [] : found.parents
        while !parents.isEmpty {
            let level = try await zk.childNodes(of: parents, .background) {
                skip($0, into: &denied)
            }
            found += level
            parents = level.parents
        }
        setUnreadable(denied)
        return found
    }

    private mutating func read(_ paths: [Path]) async throws(ClientError) -> [CachedNode] {
        var denied = unreadable
        let found = try await zk.readNodes(paths, scope: .background) { skip($0, into: &denied) }
        setUnreadable(denied)
        return found
    }

    /// Records a node whose ACL denies the read, if it may be left out.
    private func skip(_ path: Path, into denied: inout Set<Path>) -> Bool {
        guard path != root, whenUnreadable == .skip else { return false }
        denied.insert(path)
        return true
    }

    private mutating func setUnreadable(_ paths: Set<Path>) {
        for path in paths.subtracting(unreadable).sorted() {
            zk.notice("a cache skips a node that it is not allowed to read", about: path)
            zk.configuration.reportUnreadable?(path)
        }
        unreadable = paths
    }

    /// Requests a reload if an unreadable node has been deleted or has become readable.
    private mutating func probeIfDue() async throws(ClientError) {
        guard !unreadable.isEmpty, .now >= nextProbe else { return }
        var deniedCount = 0
        _ = try await zk.readNodes(unreadable.sorted(), scope: .background) { _ in
            deniedCount += 1
            return true
        }
        if deniedCount < unreadable.count { events.needsReload = true }
        nextProbe = .now + Self.probeInterval
    }
}

extension [CachedNode] {
    /// The nodes that have children, with the sizes of their listings.
    fileprivate var parents: [SizedPath] {
        filter { $0.stat.numChildren > 0 }.map {
            SizedPath(path: $0.path, replyBytes: $0.stat.listingReplyBytes)
        }
    }
}
