/// Divides a server's memory limit among buffers, the history and the tree. See docs/sizing.md.
package struct MemoryBudget: Hashable, Sendable {
    private static let maximumHistoryBytes = 32 << 20
    private static let maximumCacheBytes = 256 << 20
    /// The memory reserved for the program, its fixed tables, and the buffers of its disk threads.
    private static let processBytes = 48 << 20

    /// The whole limit; nil if it is unknown.
    package let limitBytes: Int?
    /// The budget for the requests, replies and events of all connections.
    package let bufferBytes: Int
    /// The budget for committed proposals that are kept to synchronize learners.
    package let historyBytes: Int
    /// The tree size above which writes that grow the tree are refused; nil for no limit.
    package let treeBytes: Int?
    /// The tree's share of the memory limit, whether or not `treeBytes` enforces that share.
    private let treeShareBytes: Int
    var measured = MeasuredLimits()

    /// `treeBytes`, or less if the measured memory leaves no room for that.
    var currentTreeBytes: Int? { treeBytes.map { min($0, measured.treeBytes) } }

    /// - Parameter limitBytes: 0 if it is unknown.
    package init(limitBytes: Int, _ settings: ServerSettings) {
        let limit = limitBytes > 0 ? limitBytes : .max
        self.limitBytes = limitBytes > 0 ? limitBytes : nil
        bufferBytes = min(limit / 4, settings.maximumBufferBytes)
        historyBytes = min(limit / 32, Self.maximumHistoryBytes)
        // Headroom for nodes copied during a snapshot, the small writes that a full tree still
        // accepts, and allocator overhead.
        let slack = limit / 8
        let rest =
            limit - bufferBytes - historyBytes - min(limit / 8 * 3, Self.processBytes) - slack
        treeShareBytes = rest
        treeBytes = limitBytes > 0 && settings.refusesGrowthWhenFull ? rest : nil
    }

    var thresholds: MemoryThresholds { MemoryThresholds(limit: limitBytes ?? .max) }

    /// The size limit of a multiRead from a client of Keeper.
    var longFrameBytes: Int { bufferBytes / 4 }

    /// The tree's caches may borrow a quarter of the share that the tree does not use.
    func cacheBytes(treeBytes: Int) -> Int {
        min(
            max(0, min(treeShareBytes, measured.treeBytes) - treeBytes) / 4,
            Self.maximumCacheBytes, measured.cacheBytes)
    }

    /// Above this many buffered bytes, even a client that is still reading its replies may be
    /// disconnected. Backlogs may borrow half of the memory that the tree does not use.
    func ceilingBytes(treeBytes: Int) -> Int {
        let unused = (limitBytes ?? 0) - Self.processBytes - treeBytes
        return min(max(bufferBytes, unused / 2), measured.bufferBytes)
    }
}

/// The most that the measured memory leaves for each use. These only ever lower a `MemoryBudget`'s shares.
struct MeasuredLimits: Hashable, Sendable {
    var treeBytes = Int.max
    var bufferBytes = Int.max
    var cacheBytes = Int.max
}
