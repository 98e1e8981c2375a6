/// Derives limits from the measured memory of the process. Holes in the heap lower the limit of the
/// tree. What the member holds for others makes a shortage, which it relieves by itself.
struct MeasuredMemory: Hashable, Sendable {
    private(set) var treeLimitBytes = Int.max
    private(set) var bufferLimitBytes = Int.max
    /// The memory that the member may hold for others; see `MemoryUse.held`.
    private(set) var allowanceBytes = Int.max
    /// The part of the allowance that is left for caches.
    private(set) var cacheLimitBytes = Int.max
    private var heldBytes = 0
    /// Memory that others have released, and that the process has neither reused nor returned.
    private var releasedBytes = 0
    /// The unexplained memory from before that release.
    private var overheadBytes = 0
    /// The last measurement that differed noticeably from the one before.
    private var settledBytes = 0
    /// The tree's size when the process last grew.
    private var fittingTreeBytes = 0

    mutating func record(_ use: MemoryUse, limitBytes: Int) {
        releasedBytes = max(
            0, min(releasedBytes + heldBytes - use.held, use.unexplained - overheadBytes))
        if releasedBytes == 0 { overheadBytes = use.unexplained }
        heldBytes = use.held

        let (ownBytes, sixteenth) = (use.tree + use.unexplained, limitBytes / 16)
        // Buffers may take half of the last eighth, and released memory that proves unusable a quarter.
        let room = min(
            14 * sixteenth - (ownBytes - min(releasedBytes, sixteenth / 2)),
            15 * sixteenth - ownBytes - use.buffers)
        // However full the tree is, it leaves the clients this much.
        allowanceBytes = max(sixteenth, room)
        cacheLimitBytes = max(0, allowanceBytes - (use.held - use.caches))
        bufferLimitBytes = max(sixteenth, (limitBytes - ownBytes - use.held) / 4 * 3)
        // No remedy frees idle connections or holes, so the tree must not push them over the limit.
        let unyielding = max(0, use.connections + releasedBytes - sixteenth * 3 / 2)
        limitTree(
            usedBytes: ownBytes - releasedBytes + unyielding, treeBytes: use.tree,
            limitBytes: limitBytes)
    }

    private mutating func limitTree(usedBytes: Int, treeBytes: Int, limitBytes: Int) {
        if abs(usedBytes - settledBytes) > limitBytes / 256 {
            if usedBytes > settledBytes { fittingTreeBytes = treeBytes }
            settledBytes = usedBytes
        }
        let freeBytes = limitBytes - usedBytes
        // Deletes make holes that new nodes may fit. So the tree may grow back in small steps, for
        // as long as the process does not grow with it.
        let regrowth = min(fittingTreeBytes - treeBytes, (freeBytes - limitBytes / 16) / 4)
        let room = max(regrowth, freeBytes - limitBytes / 8)
        // Without room the limit never rises, or it would follow the use of the reserve for locks.
        treeLimitBytes = room > 0 ? treeBytes + room : min(treeLimitBytes, treeBytes)
    }
}
