import AviaryWire
import Zab

/// Applies the memory limits of this server and, on a leader, of the other voters.
extension ServerCore {
    package var memoryBudget: MemoryBudget { buffers.budget }

    /// The size beyond which the tree may not grow: on a leader, the lowest of the voters' limits.
    package var treeLimitBytes: Int? { preparer.treeLimitBytes }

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

    /// Call when the role has changed.
    mutating func exchangeTreeLimits() {
        learnerTreeLimits = [:]
        updateTreeLimit()
        announceTreeLimit()
    }

    /// A voter's limit still counts while it is away, since it has to come back.
    mutating func noteTreeLimit(_ bytes: Int, of server: ServerID) {
        learnerTreeLimits[server] = bytes > 0 ? bytes : nil
        updateTreeLimit()
    }

    mutating func updateTreeLimit() {
        let others = ensemble?.voters.compactMap { learnerTreeLimits[$0] } ?? []
        let limit = (others + [buffers.budget.treeBytes].compactMap(\.self)).min()
        preparer.treeLimitBytes = settings.refusesGrowthWhenFull ? limit : nil
    }

    private mutating func announceTreeLimit() {
        guard case .following = role, peer.followsAviary, buffers.budget.limitBytes != nil
        else { return }
        drive(.forward(.treeLimit(Int64(buffers.budget.treeBytes ?? 0))))
    }
}
