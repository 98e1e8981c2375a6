import AviaryWire
import DequeModule
import NIOCore

/// Counts what the connections hold, and drops those that hold up the others.
extension ConnectionTable {
    /// The cost of an idle connection, and what TLS adds to it.
    private static let bytesPerConnection = 8 << 10
    private static let bytesPerEncryption = 24 << 10
    /// The pages of the TLS buffers that only large requests and replies touch.
    private static let growthPerEncryption = 32 << 10

    var fixedBytes: Int {
        count &* Self.bytesPerConnection &+ encryptedCount &* Self.bytesPerEncryption
    }

    /// How much the connections can grow beyond `fixedBytes`, without a lease.
    var growthBytes: Int { encryptedCount * Self.growthPerEncryption }

    func fixedBytes(of slot: UInt32) -> Int {
        Self.bytesPerConnection + (self[slot].isEncrypted ? Self.bytesPerEncryption : 0)
    }

    /// See `MemoryGovernor.refusal`.
    mutating func memoryRefusal(of session: SessionID, isAlive: Bool, _ watches: WatchMemory)
        -> ConnectionEnd?
    {
        governor.refusal(
            of: session, isAlive: isAlive, clientBytes: fixedBytes + watches.byteCount,
            growthBytes: growthBytes)
    }

    /// The longest reply that can be built now. One that has waited for room is within this limit,
    /// unless it is too long for idle buffers, or longer than expected.
    var replyLimitBytes: Int {
        // A buffer's capacity is a power of two, and `ulimit -d` counts all of it.
        let capacity =
            1 << (Int.bitWidth - 1 - buffers.budget.measured.bufferBytes.leadingZeroBitCount)
        return min(
            ceilingBytes - max(ceilingBytes / 8, buffers.usage.output), capacity - capacity / 32)
    }

    mutating func chargeInput(of slot: UInt32, _ context: inout StepContext) {
        let byteCount = self[slot].flow.input.byteCount
        buffers.change(&slots[Int(slot)].flow.buffers, at: context.now) { $0.input = byteCount }
        leaseUnleasedInput(of: slot)
    }

    mutating func record(_ sockets: SocketUse, at now: Now) {
        buffers.socketBytes = sockets.replyBytes
        for queues in sockets.queues {
            if let id = queues.connection, contains(id) {
                self[id.slot].flow.noteDroppedInput(queues.hasDroppedInput, at: now)
            }
        }
    }

    mutating func record(_ report: BacklogReport, of slot: UInt32, _ context: inout StepContext) {
        if self[slot].flow.buffers.isDiscarded { return }
        let time = context.now.monotonicMilliseconds
        if report.hasProgressed || !self[slot].flow.isBlocked {
            self[slot].flow.buffers.progressAt = time
        }
        if !self[slot].flow.isBlocked {
            self[slot].flow.clock.blockedSince = time
        } else if report.unsentBytes == 0, self[slot].flow.pause == nil {
            self[slot].noteUnread(&context)
        }
        self[slot].flow.buffers.reportedAt = time
        buffers.change(&slots[Int(slot)].flow.buffers, at: context.now) {
            $0.unsent = report.unsentBytes
        }
        if report.unsentBytes > 0 { returnReplyLease(of: slot) }
        grantHugeReplies(&context)
        grantMemory(&context)
    }

    // MARK: Dropping

    /// Drops the connections that have been stalled for longest, while others need their memory. Asks the
    /// driver for fresh reports on the rest.
    mutating func sweepBacklogs(_ context: inout StepContext) {
        let time = context.now.monotonicMilliseconds
        guard buffers.deadline <= time else { return }
        excuseSenders(for: time - exchange(&buffers.deadline, with: .max), at: time)
        grantHugeReplies(&context)
        grantMemory(&context)

        let stalled = slots.indices.compactMap { index in
            slots[index].flow.stalledSince.map { (since: $0, slot: UInt32(index)) }
        }
        for (since, slot) in stalled.sorted(by: <) {
            // Measure a backlog's stall up to the driver's last report, not up to now, so that a
            // pause of this server does not count against the client.
            let seenAt = self[slot].flow.isBlocked ? self[slot].flow.buffers.reportedAt : time
            // A sender has less time, so that the writers behind it wait no longer than the stall limit.
            let limit = context.settings.stallMilliseconds / 5 * (self[slot].flow.isBlocked ? 5 : 4)
            let isOverdue =
                seenAt - since >= limit && time - seenAt <= 2 * BufferLedger.sweepMilliseconds
            let holdsUpFrames = self[slot].flow.inputLease > 0 && !pool.frameWaiters.isEmpty
            if isOverdue,
                holdsUpFrames || isFull || pool.hasReplyWaiters || self[slot].phase == .closing
            {
                drop(slot, &context)
            } else if self[slot].flow.isBlocked {
                listAgain(slot, &context)
            }
        }

        grantHugeReplies(&context)
        if !stalled.isEmpty || pool.hasWaiters { buffers.scheduleSweep(at: context.now) }
    }

    /// A server that is late for its sweep has been stopped or overloaded, and has not read its sockets either.
    private mutating func excuseSenders(for milliseconds: Int64, at time: Int64) {
        for index in slots.indices
        where slots[index].flow.hasLeasedFrame && !slots[index].flow.isBlocked {
            let progressAt = slots[index].flow.buffers.progressAt
            slots[index].flow.buffers.progressAt = min(time, progressAt + milliseconds)
        }
    }

    /// Enforces the hard limit on buffers by dropping the connections with the largest and oldest
    /// backlogs. Throttling alone is not enough, because commits fire watches however slowly the
    /// watchers read. A connection with only one queued piece is never dropped.
    mutating func enforceCeiling(_ context: inout StepContext) {
        let ceiling = ceilingBytes
        guard backlogBytes > ceiling, buffers.usage.queued > ceiling / 8 else { return }
        let time = context.now.monotonicMilliseconds
        let backlogs = all.filter { $0.flow.buffers.pieceCount > 1 }.map {
            let age = Double(time - $0.flow.buffers.progressAt + 1)
            return (weight: Double($0.flow.buffers.usage.queued) * age, slot: $0.id.slot)
        }
        // Free more than is needed, so that the next event does not trigger another sort.
        let target = ceiling - ceiling / 8
        for (_, slot) in backlogs.sorted(by: >) where backlogBytes > target {
            drop(slot, &context)
        }
    }

    /// A lease that is still empty is no reason to drop anybody.
    private var backlogBytes: Int {
        buffers.usage.output + min(pool.inputBytes, buffers.usage.input)
    }

    private mutating func drop(_ slot: UInt32, _ context: inout StepContext) {
        if self[slot].phase != .closing { context.statistics.backlogsDropped += 1 }
        let usage = self[slot].flow.buffers.usage
        discardBuffers(of: slot, &context)
        self[slot].flow.discardsBacklog = true
        close(
            slot,
            usage.output > 0
                ? .unreadReplies(bytes: usage.total) : .unfinishedRequest(bytes: usage.input),
            &context)
        grantMemory(&context)
    }

    mutating func discardInput(of slot: UInt32, _ context: inout StepContext) {
        self[slot].flow.input = InputQueue()
        self[slot].flow.demand = Demand()
        chargeInput(of: slot, &context)
        returnInput(of: slot)
        returnReplyLease(of: slot)
        pause(slot, nil, &context)
    }

    mutating func discardBuffers(of slot: UInt32, _ context: inout StepContext) {
        discardInput(of: slot, &context)
        slots[Int(slot)].flow.buffers.discard(&buffers, at: context.now)
        self[slot].flow.outbox = ByteBuffer()
        self[slot].flow.overdue = []
    }
}
