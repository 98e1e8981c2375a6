/// Follows how large the tree may become in the measured memory. In a fragmented heap, that is less than
/// its share of the limit.
struct TreeRoom: Sendable {
    private(set) var limitBytes = Int.max
    /// The last measurement that differed noticeably from the one before.
    private var settledBytes = 0
    /// The tree's size when the process last grew.
    private var fittingTreeBytes = 0

    mutating func record(_ measured: MeasuredMemory) {
        let (use, thresholds) = (measured.use, measured.thresholds)
        let usedBytes = Self.usedBytes(measured)

        if abs(usedBytes - settledBytes) > thresholds.step {
            if usedBytes > settledBytes { fittingTreeBytes = use.tree }
            settledBytes = usedBytes
        }

        // Deletes make holes that new nodes may fit. So the tree may grow back, by a quarter of the
        // remaining memory at a time, for as long as the process does not grow with it.
        let regrowth = min(fittingTreeBytes - use.tree, (thresholds.full - usedBytes) / 4)
        let room = max(regrowth, thresholds.short - usedBytes)

        // Without room the limit never rises, or it would follow the use of the reserve for locks.
        limitBytes = room > 0 ? use.tree + room : min(limitBytes, use.tree)
    }

    /// The part of the use that counts against the tree.
    private static func usedBytes(_ measured: MeasuredMemory) -> Int {
        let (use, thresholds) = (measured.use, measured.thresholds)

        // What the remedies can free does not count, so that one member's clients cannot stop everyone's
        // writes.
        let freeableBytes =
            use.caches + use.watches + use.oldTrees + use.buffers + use.sockets.queuedBytes

        // Connections beyond the tolerance count, or a growing tree would lock their sessions out.
        let toleratedBytes = measured.releasedBytes + min(use.connections, thresholds.tolerance)
        return max(0, use.total - freeableBytes - min(toleratedBytes, thresholds.disregarded))
    }
}
