import AviaryWire
import Zab

/// Applies the memory limits of this server and, on a leader, of the other voters.
extension ServerCore {
    package var memoryBudget: MemoryBudget { connections.buffers.budget }

    /// On a leader, the lowest tree size limit of all voters, including the leader itself.
    package var treeLimit: TreeLimit? { pipeline.preparer.treeLimit }

    /// Sets the memory limit, which may change while the server runs.
    package mutating func limitMemory(to bytes: Int, into output: inout StepEffects) {
        enter(&output)
        defer { leave(&output) }
        let budget = MemoryBudget(limitBytes: bytes, settings)
        if budget == connections.buffers.budget { return }
        connections.buffers.budget = budget
        updateCeiling()
        connections.buffers.deadline = min(
            connections.buffers.deadline, now.monotonicMilliseconds + 1)
        updateTreeLimit()
        announceTreeLimit()
        connections.grantMemory(&context)
    }

    /// Gives the buffers the memory that the tree leaves. Call when either has changed.
    mutating func updateCeiling() {
        connections.ceilingBytes = connections.buffers.budget.ceilingBytes(
            treeBytes: tree.memoryBytes + tree.cacheBytes)
    }

    /// Evicts cached listings if they exceed the memory that is now available to them.
    @inline(__always)
    mutating func shrinkListings() {
        if tree.listings.isEmpty { return }
        let limitBytes = servesClients ? database.listingLimitBytes(connections.buffers.budget) : 0
        database.tree.listings.shrink(to: limitBytes)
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
            connections.buffers.budget.treeBytes.map {
                [TreeLimit(bytes: $0, server: settings.server)]
            } ?? []
        for voter in ensemble?.voters ?? [] {
            guard let bytes = learnerTreeLimits[voter] else { continue }
            limits.append(TreeLimit(bytes: bytes, server: voter))
        }
        let lowest = limits.min { $0.bytes < $1.bytes }
        pipeline.limitTree(to: settings.refusesGrowthWhenFull ? lowest : nil)
    }

    private mutating func announceTreeLimit() {
        guard case .following = role, peer.followsAviary,
            connections.buffers.budget.limitBytes != nil
        else { return }
        drive(.forward(.treeLimit(Int64(connections.buffers.budget.treeBytes ?? 0))))
    }
}
