import AviaryWire
import Zab

/// Applies the memory limits of this server and, on a leader, of the other voters.
extension ServerCore {
    package var memoryBudget: MemoryBudget { connections.buffers.budget }

    /// On a leader, the lowest tree size limit of all voters, including the leader itself.
    package var treeLimit: TreeLimit? { pipeline.preparer.treeLimit }

    /// Sets the memory limit, which may change while the server runs, and relieves a shortage.
    ///
    /// - Parameters:
    ///   - usedBytes: the measured memory of the process, if it counts against the limit.
    ///   - trim: returns free pages to the system, and measures again. Precedes closing a connection.
    @discardableResult
    package mutating func limitMemory(
        to bytes: Int, usedBytes: Int? = nil, sockets: SocketUse = SocketUse(),
        oldTrees: [OldTree] = [],
        at time: Now? = nil, into output: inout StepEffects, trim: () -> Int? = { nil }
    ) -> MemoryRemedies {
        enter(&output, at: time)
        defer { leave(&output) }

        // While the tree is a placeholder, the estimates explain nothing of the process.
        let use = memoryUse(
            processBytes: isTreeLoaded ? usedBytes : nil, sockets: sockets, oldTrees: oldTrees)

        // A copy, because the list of holders reads the table that contains the governor.
        var governor = connections.governor
        let (limits, remedies) = governor.review(
            use, limitBytes: bytes, at: now,
            holders: { connections.memoryHolders(database.watches.memory, sockets) }, trim: trim)
        connections.governor = governor

        var budget = MemoryBudget(limitBytes: bytes, settings)
        budget.measured = limits
        connections.record(sockets, at: now)
        adopt(budget)

        database.sweepAbandonedWatches(byteCount: remedies.sweptBytes, &connections, &context)
        for (holder, end) in remedies.closed {
            context.statistics.backlogsDropped += 1
            connections.close(holder.slot, end, &context)
        }
        return remedies
    }

    private mutating func adopt(_ budget: MemoryBudget) {
        let former = exchange(&connections.buffers.budget, with: budget)
        updateCeiling()
        updateTreeLimit()
        if budget.currentTreeBytes != former.currentTreeBytes {
            announce(treeLimit: budget.currentTreeBytes)
        }
        connections.grantMemory(&context)
    }

    /// Whether to measure the memory again, because requests have taken some without logging as much.
    ///
    /// - Parameter floor: the lowest such memory since it last caused a measurement; 0 at first.
    package func isMeasurementDue(above floor: inout Int) -> Bool {
        let bytes =
            database.watches.memory.byteCount &+ connections.fixedBytes &+ tree.nodes.retiredBytes
        if bytes == floor { return false }

        let isDue = bytes - floor > connections.buffers.budget.thresholds.step
        if isDue || bytes < floor { floor = bytes }
        return isDue
    }

    /// Frees the queues of idle connections. Call every few seconds.
    package mutating func releaseIdleQueues() {
        connections.releaseIdleQueues()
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
        learnerTreeLimits = LearnerTreeLimits()
        updateTreeLimit()
        announce(treeLimit: memoryBudget.treeBytes)
        if memoryBudget.currentTreeBytes != memoryBudget.treeBytes {
            announce(treeLimit: memoryBudget.currentTreeBytes)
        }
    }

    mutating func updateTreeLimit() {
        let own = memoryBudget.currentTreeBytes.map {
            TreeLimit(bytes: $0, of: memoryBudget.treeBytes, server: settings.server)
        }
        let lowest = learnerTreeLimits.lowest(of: ensemble?.voters ?? [], own: own)
        pipeline.limitTree(to: settings.refusesGrowthWhenFull ? lowest : nil)
    }

    private mutating func announce(treeLimit bytes: Int?) {
        guard case .following = role, peer.followsAviary, memoryBudget.limitBytes != nil else {
            return
        }
        drive(.forward(.treeLimit(Int64(bytes ?? 0))))
    }
}
