import AviaryClient

/// The events of a subtree that a copy has yet to apply, from one persistent recursive watch.
struct TreeEvents: Sendable {
    private let zk: ZooKeeper
    private let root: Path
    private let extent: CacheExtent
    private var watch: Watch?
    /// The events to apply, in zxid order.
    var pending: [WatchEvent] = []
    /// Whether events may have been missed, which requires a full reload.
    var needsReload = true
    /// Increases when a reload is needed because of a reconnect, rather than too many events.
    var renewals: Int { watch?.renewals ?? 0 }

    init(_ zk: ZooKeeper, _ root: Path, _ extent: CacheExtent) {
        self.zk = zk
        self.root = root
        self.extent = extent
    }

    /// Waits until there are events to apply or a reload is needed. The watch is set before the
    /// first read, so no change is missed.
    ///
    /// - Parameter deadline: when to return even if nothing has changed.
    mutating func wait(until deadline: ContinuousClock.Instant? = nil) async throws(ClientError) {
        if watch == nil {
            var request = Request.addWatch(root, mode: .persistentRecursive)
            request.keepsFirstZxid = true
            watch = try await zk.readRetrying(request)
        }
        collect()
        while pending.isEmpty, !needsReload, let watch {
            guard let event = try await watch.nextEvent(before: deadline) else { return }
            add(event)
            collect()
        }
    }

    /// Drains the buffered events. Once a reply has arrived, the buffer has an event for every
    /// change that the reply reflects.
    mutating func collect() { for event in watch?.drain() ?? [] { add(event) } }

    private mutating func add(_ event: WatchEvent) {
        if event.kind == .resync {
            needsReload = true
        } else if extent == .tree || event.path != root && event.path.parent == root {
            pending.append(event)
        }
    }
}
