/// Lowers the limits on the tree and the buffers when the process uses more memory than they
/// account for. The usual cause is holes in the heap that are too small for new values.
struct MeasuredMemory: Hashable, Sendable {
    private(set) var treeLimitBytes = Int.max
    private(set) var bufferLimitBytes = Int.max
    /// The last measurement that differed noticeably from the one before.
    private var settledBytes = 0
    /// The tree's size when the process last grew.
    private var fittingTreeBytes = 0

    /// - Parameter usedBytes: the memory of the process, without the connections' buffers.
    mutating func record(usedBytes: Int, treeBytes: Int, limitBytes: Int) {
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
        bufferLimitBytes = max(limitBytes / 16, freeBytes / 4 * 3)
    }
}
