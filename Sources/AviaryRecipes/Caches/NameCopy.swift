import AviaryClient

/// A replica of the names of a node's children. Changes are applied from watch events without
/// further requests, however many children there are.
struct NameCopy: Sendable {
    enum Change: Hashable, Sendable {
        case added(String)
        case removed(String)
    }

    let path: Path
    private let zk: ZooKeeper
    private var events: TreeEvents
    /// Stored as paths, because Swift strings with different bytes can compare equal.
    private(set) var children: Set<Path> = []
    /// Whether the last changes came from a full listing.
    private(set) var hasReloaded = false
    /// The parent's stat at the last listing.
    private(set) var listed: Stat?

    init(_ zk: ZooKeeper, _ path: Path) {
        self.zk = zk
        self.path = path
        events = TreeEvents(zk, path, .children)
    }

    /// Waits for changes, and returns all that have arrived. The result may be empty on the first
    /// call and after a reload.
    mutating func next(willReload: () -> Void = {}) async throws(ClientError) -> [Change] {
        while true {
            try await events.wait()
            let pending = events.pending
            events.pending = []
            hasReloaded = events.needsReload
            if hasReloaded {
                willReload()
                return try await reload()
            }
            let changes = pending.compactMap { apply($0) }
            if !changes.isEmpty { return changes }
        }
    }

    private mutating func apply(_ event: WatchEvent) -> Change? {
        if let zxid = event.zxid, let listed, zxid <= listed.pzxid { return nil }
        let name = event.path.lastComponent
        switch event.kind {
        case .created: return children.insert(event.path).inserted ? .added(name) : nil
        case .deleted: return children.remove(event.path).map { _ in .removed(name) }
        case .dataChanged, .childrenChanged, .resync: return nil
        }
    }

    private mutating func reload() async throws(ClientError) -> [Change] {
        let listing = try await zk.readIfExists(.getChildrenWithStat(path))
        let old = children
        children = Set((listing?.names ?? []).map { path / $0 })
        listed = listing?.stat
        events.needsReload = false
        return old.subtracting(children).map { .removed($0.lastComponent) }
            + children.subtracting(old).map { .added($0.lastComponent) }
    }
}
