/// Decides from the measured memory how much room is left for clients, buffers and the tree.
///
/// The estimates in `MemoryUse` never add to a measurement. They only say which part of it can be
/// freed, and how it has changed since.
struct MeasuredMemory: Hashable, Sendable {
    private(set) var thresholds = MemoryThresholds(limit: .max)
    private(set) var use = MemoryUse()
    private(set) var treeLimitBytes = Int.max
    private(set) var bufferLimitBytes = Int.max
    private(set) var cacheLimitBytes = Int.max
    /// The memory that must go now, because the process keeps growing close to its limit.
    private(set) var excessBytes = 0
    /// Memory that clients and readers have released, and that the process has neither reused nor returned.
    private var releasedBytes = 0
    /// The unexplained memory from before that release.
    private var baselineBytes = 0
    /// The lowest use since the last excess.
    private var relievedBytes = 0
    /// The last measurement that differed noticeably from the one before.
    private var settledBytes = 0
    /// The tree's size when the process last grew.
    private var fittingTreeBytes = 0
    /// The most that clients and readers could have released since the last urgent trim.
    private var highestReleasableBytes = 0

    /// The memory in use that no estimate covers; negative if they are too high.
    var overheadBytes: Int { use.residue - releasedBytes }

    /// Whether memory is short: the whole process is so close to its limit that remedies are due.
    var isShort: Bool { spareBytes() < 0 || excessBytes > 0 }

    /// Whether only returning released memory to the system can bring the use below a shortage.
    var needsTrim: Bool { releasedBytes > thresholds.step && use.total > thresholds.short }

    /// How much more the member may hold for others once its caches are dropped, by the lasting use: that
    /// leaves out buffers, the sockets' queues and reusable memory. Negative in a shortage.
    ///
    /// Only this figure may cost a client its watches, since other clients' buffers do not move it.
    ///
    /// - Parameter margin: lowers the threshold of a shortage, or raises it if negative.
    func lastingSpareBytes(margin: Int = 0) -> Int {
        guard use.process != nil else { return .max / 2 }

        // Released memory that is still there in an excess was neither reused nor returned by a trim.
        let reusableBytes = excessBytes > 0 ? 0 : releasedBytes
        let lastingBytes = use.total - use.buffers - use.sockets.queuedBytes - reusableBytes
        let room = thresholds.short - margin - lastingBytes
        return max(room + use.caches, unusedClientShare(margin: margin))
    }

    /// `lastingSpareBytes`, or less if the whole use leaves less room.
    func spareBytes(margin: Int = 0) -> Int {
        guard use.process != nil else { return .max / 2 }
        let room = thresholds.full - use.total
        let wholeSpareBytes = max(room + use.caches, unusedClientShare(margin: margin))
        return min(lastingSpareBytes(margin: margin), wholeSpareBytes)
    }

    /// What clients may still take however full the tree is.
    private func unusedClientShare(margin: Int) -> Int {
        thresholds.clientShare - min(0, margin) - use.held
    }

    /// Whether released memory must go back to the system before this measurement counts. Otherwise it
    /// would close connections, and refuse writes, to make room that is already free.
    mutating func takeUrgentTrim(before next: MemoryUse) -> Bool {
        let freedBytes = highestReleasableBytes - next.releasable
        guard next.total > thresholds.exhausted, freedBytes > thresholds.notable else {
            return false
        }
        highestReleasableBytes = next.releasable
        return true
    }

    mutating func record(_ next: MemoryUse, limitBytes: Int) {
        let freedBytes = use.releasable - next.releasable
        (use, thresholds) = (next, MemoryThresholds(limit: limitBytes))
        releasedBytes = max(0, min(releasedBytes + freedBytes, use.unexplained - baselineBytes))
        if releasedBytes == 0 { baselineBytes = use.unexplained }
        highestReleasableBytes = max(highestReleasableBytes, use.releasable)

        findExcess()
        cacheLimitBytes = max(0, spareBytes())
        limitBuffers()
        limitTree()
    }

    private mutating func limitBuffers() {
        let others = max(0, use.total - use.buffers - use.sockets.replyBytes)
        // A quarter of the free memory stays free, for the copies that are made while a reply is built.
        let room = min((thresholds.limit - others) / 4 * 3, thresholds.full - others)
        bufferLimitBytes = max(thresholds.clientShare, room)
    }

    /// What the remedies can free does not count, so that one member's clients cannot stop everyone's writes.
    private mutating func limitTree() {
        let freeable =
            use.caches + use.watches + use.oldTrees + use.buffers + use.sockets.queuedBytes
        // Connections beyond the tolerance count, or a growing tree would lock their sessions out.
        let disregarded = min(
            releasedBytes + min(use.connections, thresholds.tolerance), thresholds.disregarded)
        let usedBytes = max(0, use.total - freeable - disregarded)
        if abs(usedBytes - settledBytes) > thresholds.step {
            if usedBytes > settledBytes { fittingTreeBytes = use.tree }
            settledBytes = usedBytes
        }
        // Deletes make holes that new nodes may fit. So the tree may grow back, by a quarter of the
        // remaining memory at a time, for as long as the process does not grow with it.
        let regrowth = min(fittingTreeBytes - use.tree, (thresholds.full - usedBytes) / 4)
        let room = max(regrowth, thresholds.short - usedBytes)
        // Without room the limit never rises, or it would follow the use of the reserve for locks.
        treeLimitBytes = room > 0 ? use.tree + room : min(treeLimitBytes, use.tree)
    }

    /// The process may keep what a remedy has freed, so only further growth is a new excess.
    private mutating func findExcess() {
        let usedBytes = use.total - use.caches
        let isExcess = usedBytes > max(thresholds.exhausted, relievedBytes + thresholds.step)
        excessBytes = isExcess ? usedBytes - thresholds.full : 0
        relievedBytes = isExcess ? usedBytes : min(relievedBytes, usedBytes)
    }
}
