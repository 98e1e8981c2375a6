import AviaryWire
import DequeModule

/// The tree and its watches. It answers reads, and sends the events of applied transactions.
///
/// Source: ZKDatabase, ZooKeeper 3.9.5.
struct Database: ~Copyable, Sendable {
    private static let digestInterval: Int64 = 128
    private static let digestsKept = 1024

    var tree: DataTree
    private(set) var isLoaded = true
    var watches: WatchTable
    var abandonedWatches = AbandonedWatches()
    let access: AccessControl
    /// Whether a client that asks now is offered Keeper's extensions.
    var announcesExtensions = false
    /// The rate limit on changes reported to the console; nil unless the console is observing
    /// changes.
    var observedChanges: ObservedChanges?
    /// Up to this zxid a fuzzy snapshot may be ahead of the log, so digests are not checked.
    var foreignUntil = Zxid.zero
    /// The tree's digest after every 128th transaction, the newest last.
    private(set) var recentDigests: Deque<(zxid: Zxid, digest: UInt64)> = []
    /// Rate-limits digest mismatch notices. After one mismatch, every later digest differs too.
    private var mismatchNotices = NoticePace(perMinute: 5)

    // Reused so that a request allocates nothing.
    var events = WatchEvents()
    var firedSlots: [UInt32] = []
    /// The recipients of the events that `notifyOfEvents` has batched.
    var batchSlots: [UInt32] = []

    init(_ tree: consuming DataTree, _ access: AccessControl, hashSeed: UInt64) {
        self.tree = tree
        self.access = access
        watches = WatchTable(hashSeed: hashSeed)
    }

    /// Replaces the tree by a bare root. That keeps its ACL, whose users' logins stay throttled.
    ///
    /// - Returns: the last reference to the nodes.
    mutating func unload() -> TreeSnapshot {
        let nodes = tree.snapshot
        var root = DataTree(emptyWithHashSeed: 1, extendedTypes: tree.extendedTypes)
        root.load(path: [], data: [], acl: tree.acl(of: .root), stat: StatPersisted())
        root.lastProcessedZxid = tree.lastProcessedZxid
        replace(root)
        isLoaded = false
        return nodes
    }

    mutating func replace(_ next: consuming DataTree) {
        swap(&next.writes, &tree.writes)
        next.ttlNodes = tree.ttlNodes
        next.nodes.retiredBytes = tree.nodes.retiredBytes + tree.memoryBytes
        tree = next
        isLoaded = true
    }

    /// Compares the tree's digest with that of the transaction that was just applied.
    ///
    /// Source: DataTree.compareDigest and logZxidDigest, ZooKeeper 3.9.5.
    ///
    /// - Returns: false if they differ.
    mutating func checkDigest(_ digest: TxnDigest?, at zxid: Zxid, _ context: inout StepContext)
        -> Bool
    {
        if zxid.rawValue % Self.digestInterval == 0 {
            if recentDigests.count >= Self.digestsKept { recentDigests.removeFirst() }
            recentDigests.append((zxid, tree.digest))
        }
        guard let digest, digest.treeDigest != tree.digest, zxid > foreignUntil else { return true }
        context.statistics.digestMismatches += 1
        if mismatchNotices.admits(at: context.now.monotonicMilliseconds) {
            context.effects.notices.append(.digestMismatch(zxid))
        }
        return false
    }

    /// The memory that cached listings may use now.
    func listingLimitBytes(_ budget: MemoryBudget) -> Int {
        budget.cacheBytes(treeBytes: tree.memoryBytes) - tree.parentPaths.byteCount
    }
}
