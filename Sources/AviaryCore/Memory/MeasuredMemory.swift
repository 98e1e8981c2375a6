/// One measurement, and the room that it leaves for clients, buffers and caches.
///
/// The estimates in `MemoryUse` never add to a measurement. They only say which part of it can be
/// freed, and how it has changed since.
struct MeasuredMemory: Sendable {
    let use: MemoryUse
    let thresholds: MemoryThresholds
    /// Memory that clients and readers have released, and that the process has neither reused nor returned.
    let releasedBytes: Int
    /// The memory that must go now, because the process keeps growing close to its limit.
    let excessBytes: Int

    /// Whether memory is short: the whole process is so close to its limit that remedies are due.
    var isShort: Bool { spareBytes() < 0 || excessBytes > 0 }

    /// Whether only returning released memory to the system can bring the use below a shortage.
    var needsTrim: Bool { releasedBytes > thresholds.step && use.total > thresholds.short }

    /// The memory in use that no estimate covers; negative if they are too high.
    var overheadBytes: Int { use.residue - releasedBytes }

    /// Caches only save time, so they get no more than what nobody else needs.
    var cacheLimitBytes: Int { max(0, spareBytes()) }

    var bufferLimitBytes: Int {
        // Replies in the kernel are charged to the buffers, and must not count twice.
        let usedBytes = max(0, use.total - use.buffers - use.sockets.replyBytes)

        // A crowd takes its leases first, and then fills its floors and TLS buffers while it waits.
        let otherBytes =
            usedBytes + use.sockets.emptyFloorBytes + margin(forGrowthBy: use.connectionGrowth)

        // A quarter of the free memory stays free, for the copies that are made while a reply is built.
        let room = min((thresholds.limit - otherBytes) / 4 * 3, thresholds.full - otherBytes)
        return max(thresholds.clientShare, room)
    }

    /// How much more the member may hold for others once its caches are dropped, by the lasting use: that
    /// leaves out buffers, the sockets' queues and reusable memory. Negative in a shortage.
    ///
    /// Only this figure may cost a client its watches, since other clients' buffers do not move it.
    ///
    /// - Parameter margin: lowers the threshold of a shortage, or raises it if negative.
    func lastingSpareBytes(margin: Int = 0) -> Int {
        // Released memory that is still there in an excess was neither reused nor returned by a trim.
        let reusableBytes = excessBytes > 0 ? 0 : releasedBytes
        let lastingBytes = use.total - use.buffers - use.sockets.queuedBytes - reusableBytes
        return spareBytes(inRoomOf: thresholds.short - margin - lastingBytes, margin: margin)
    }

    /// `lastingSpareBytes`, or less if the whole use leaves less room.
    func spareBytes(margin: Int = 0) -> Int {
        let wholeSpareBytes = spareBytes(inRoomOf: thresholds.full - use.total, margin: margin)
        return min(lastingSpareBytes(margin: margin), wholeSpareBytes)
    }

    /// The memory to withhold from new sessions and buffers, so that the present connections can grow.
    func margin(forGrowthBy growthBytes: Int) -> Int {
        // The sockets themselves are already in the use, so they take their part of the bound first.
        let socketBytes = use.sockets.totalBytes - use.sockets.queuedBytes
        return min(growthBytes, max(0, thresholds.growthMargin - socketBytes))
    }

    private func spareBytes(inRoomOf roomBytes: Int, margin: Int) -> Int {
        // Clients keep a share however full the tree is, or nobody could connect to delete nodes.
        let unusedShareBytes = thresholds.clientShare - min(0, margin) - use.held
        return max(roomBytes + use.caches, unusedShareBytes)
    }
}
