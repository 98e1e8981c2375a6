import AviaryWire
import Zab

/// Applies the memory limits of this server and, on a leader, of the other voters.
extension ServerCore {
    package var memoryBudget: MemoryBudget { buffers.budget }

    /// On a leader, the lowest tree size limit of all voters, including the leader itself.
    package var treeLimit: TreeLimit? { preparer.treeLimit }

    /// Sets the memory limit, which may change while the server runs.
    package mutating func limitMemory(to bytes: Int, into output: inout StepEffects) {
        enter(&output)
        defer { leave(&output) }
        let budget = MemoryBudget(limitBytes: bytes, settings)
        if budget == buffers.budget { return }
        buffers.budget = budget
        buffers.deadline = min(buffers.deadline, now.monotonicMilliseconds + 1)
        updateTreeLimit()
        announceTreeLimit()
        releaseHeld()
    }

    /// The memory that cached listings may use now. It is 0 on a member that is not serving
    /// clients, which may need the memory to receive the leader's snapshot.
    var listingLimitBytes: Int {
        guard servesClients else { return 0 }
        return buffers.budget.cacheBytes(treeBytes: tree.memoryBytes) - tree.parentPaths.byteCount
    }

    /// Evicts cached listings if they exceed the memory that is now available to them.
    @inline(__always)
    mutating func shrinkListings() {
        if tree.listings.isEmpty { return }
        let limitBytes = listingLimitBytes
        tree.listings.shrink(to: limitBytes)
    }

    /// The most memory that buffers may take now, beside the tree and its caches.
    var bufferCeilingBytes: Int {
        buffers.budget.ceilingBytes(treeBytes: tree.memoryBytes + tree.cacheBytes)
    }

    /// The current size limit of a multiRead reply. ClickHouse reads thousands of rows at once, so
    /// a reply may be as large as the tree, provided that it fits in half of the free buffer
    /// memory.
    var multiReadLimitBytes: Int {
        let allowed = min(tree.memoryBytes, (bufferCeilingBytes - buffers.usage.total) / 2)
        return min(settings.maximumMultiReadBytes, max(settings.maximumListingBytes, allowed))
    }

    /// Discards the limits that learners have reported, and reports this server's limit to its
    /// leader. Call when the role has changed.
    mutating func exchangeTreeLimits() {
        learnerTreeLimits = [:]
        updateTreeLimit()
        announceTreeLimit()
    }

    /// Records a member's tree size limit. A voter's limit still applies while it is disconnected,
    /// because the tree must fit when it rejoins.
    mutating func noteTreeLimit(_ bytes: Int, of server: ServerID) {
        learnerTreeLimits[server] = bytes > 0 ? bytes : nil
        updateTreeLimit()
    }

    mutating func updateTreeLimit() {
        var limits =
            buffers.budget.treeBytes.map { [TreeLimit(bytes: $0, server: settings.server)] } ?? []
        for voter in ensemble?.voters ?? [] {
            guard let bytes = learnerTreeLimits[voter] else { continue }
            limits.append(TreeLimit(bytes: bytes, server: voter))
        }
        let lowest = limits.min { $0.bytes < $1.bytes }
        preparer.limitTree(to: settings.refusesGrowthWhenFull ? lowest : nil)
    }

    private mutating func announceTreeLimit() {
        guard case .following = role, peer.followsAviary, buffers.budget.limitBytes != nil
        else { return }
        drive(.forward(.treeLimit(Int64(buffers.budget.treeBytes ?? 0))))
    }
}
