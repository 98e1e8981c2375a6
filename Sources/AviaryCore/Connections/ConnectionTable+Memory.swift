import AviaryWire
import DequeModule
import NIOCore

/// Keeps the buffers of all connections below `ceilingBytes`.
///
/// Up to three quarters of it, nobody waits for memory, and nobody is dropped. Beyond that, the buffers
/// are congested: the next eighth keeps large requests moving, and the last is divided into one share for
/// each connection.
extension ConnectionTable {
    private static let minimumShareBytes = 4096
    /// The cost of an idle connection, and what TLS adds to it.
    private static let bytesPerConnection = 8 << 10
    private static let bytesPerEncryption = 24 << 10
    /// The pages of the TLS buffers that only large requests and replies touch.
    private static let growthPerEncryption = 32 << 10

    var fixedBytes: Int {
        count &* Self.bytesPerConnection &+ encryptedCount &* Self.bytesPerEncryption
    }

    func fixedBytes(of slot: UInt32) -> Int {
        Self.bytesPerConnection + (self[slot].isEncrypted ? Self.bytesPerEncryption : 0)
    }

    /// See `MemoryGovernor.refusal`.
    mutating func memoryRefusal(of session: SessionID, isAlive: Bool, _ watches: WatchMemory)
        -> ConnectionEnd?
    {
        governor.refusal(
            of: session, isAlive: isAlive, clientBytes: fixedBytes + watches.byteCount,
            growthBytes: encryptedCount * Self.growthPerEncryption)
    }

    /// The memory that is in use, or promised to a request.
    private var claimedBytes: Int {
        @inline(__always) get {
            buffers.usage.total &+ throttle.outstandingCost &+ throttle.expectedReplyBytes
                &+ grantedBytes &+ buffers.streamBytes &+ buffers.socketBytes
        }
    }

    /// Whether the buffers are congested. That can happen far below the memory limit, and so is not the
    /// same as `MeasuredMemory.isShort`.
    var isCongested: Bool {
        @inline(__always) get { claimedBytes > ceilingBytes &- ceilingBytes >> 2 }
    }

    /// The claims that end by themselves. Input does not, since it may belong to a waiting request.
    private var drainingBytes: Int { claimedBytes &- buffers.usage.input }

    /// Whether others use more of the buffers than the longest reply leaves them.
    var isBusy: Bool { @inline(__always) get { drainingBytes > ceilingBytes >> 3 } }

    /// Whether a reply is too long to be built beside the others, and has to wait for them.
    func lacksRoom(for demand: Demand, _ context: inout StepContext) -> Bool {
        demand.replyBytes > context.settings.maximumListingBytes && isBusy
            && drainingBytes + demand.replyBytes > ceilingBytes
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

    /// The memory that a connection may use even while the buffers are congested.
    var shareBytes: Int { max(Self.minimumShareBytes, ceilingBytes / 8 / max(1, count)) }

    func exceedsShare(_ demand: Demand, on slot: UInt32) -> Bool {
        if self[slot].flow.grantedBytes > 0 { return false }
        if demand.missingBytes > 0 {
            return self[slot].flow.input.byteCount + demand.missingBytes > shareBytes
        }
        return self[slot].flow.waitingCost + self[slot].flow.expectedReplyBytes + demand.replyBytes
            > shareBytes
    }

    /// Whether the driver should read a connection's socket.
    func wantsInput(_ slot: UInt32) -> Bool {
        let extraBytes = self[slot].flow.input.byteCount - InputQueue.chunkBytes
        switch self[slot].flow.pause {
        case nil: return true
        case .backlog,
            .memory where self[slot].flow.demand.missingBytes == 0:
            // The client may be blocked in a send, and its pings are behind its requests. It takes
            // no more of the budget than it leaves for the others.
            let budget = buffers.budget.readAheadBytes
            return extraBytes < max(budget - buffers.readAheadBytes, min(shareBytes, budget / 64))
        case .turn, .login, .rate, .window, .memory, .election, .stop: return extraBytes < 0
        }
    }

    mutating func chargeInput(of slot: UInt32, _ context: inout StepContext) {
        let byteCount = self[slot].flow.input.byteCount
        buffers.change(&slots[Int(slot)].flow.buffers, at: context.now) { $0.input = byteCount }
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
        if report.unsentBytes > 0 { revokeGrant(of: slot) }
        grantHugeReplies(&context)
        grantMemory(&context)
    }

    // MARK: Grants

    /// Passes free memory on to the waiting connections. Partial frames go first, and one of them
    /// always goes on, since only their completion frees their memory. The newest and the oldest
    /// take turns, because a stalled sender is only recognized seconds after its grant.
    mutating func grantMemory(_ context: inout StepContext) {
        while !frameWaiters.isEmpty, !isCongested || grantedBytes == 0 {
            let waiter = favorsNewestFrame ? frameWaiters.removeLast() : frameWaiters.removeFirst()
            favorsNewestFrame.toggle()
            grant(waiter, &context)
        }
        while !replyWaiters.isEmpty, !isCongested {
            grant(replyWaiters.removeFirst(), &context)
        }
    }

    /// Must not be called during a turn, whose reply only counts once the driver has reported it.
    private mutating func grantHugeReplies(_ context: inout StepContext) {
        while let first = hugeReplyWaiters.first,
            !isWaiting(first) || !lacksRoom(for: self[first.id.slot].flow.demand, &context)
        {
            grant(hugeReplyWaiters.removeFirst(), &context)
        }
    }

    /// Lets the oldest and the newest waiter go on although the buffers are congested. So the queue moves,
    /// and a client that arrives behind many stalled ones does not wait until they are dropped.
    private mutating func grantFromReserve(_ context: inout StepContext) {
        let reserve = ceilingBytes / 8
        (frameWaiters, replyWaiters) = (
            frameWaiters.filter { isWaiting($0) }, replyWaiters.filter { isWaiting($0) }
        )
        for isNewest in [false, true] {
            if grantedBytes < reserve,
                let waiter = isNewest ? frameWaiters.popLast() : frameWaiters.popFirst()
            {
                grant(waiter, &context)
            }
            if claimedBytes < ceilingBytes - reserve,
                let waiter = isNewest ? replyWaiters.popLast() : replyWaiters.popFirst()
            {
                grant(waiter, &context)
            }
        }
    }

    private mutating func grant(_ waiter: Waiter, _ context: inout StepContext) {
        guard isWaiting(waiter) else { return }
        let (slot, demand) = (waiter.id.slot, self[waiter.id.slot].flow.demand)
        self[slot].flow.grantedBytes = max(1, demand.missingBytes + demand.replyBytes)
        grantedBytes += self[slot].flow.grantedBytes
        pause(slot, .turn, &context)
        list(slot, &context)
    }

    mutating func revokeGrant(of slot: UInt32) {
        grantedBytes -= exchange(&self[slot].flow.grantedBytes, with: 0)
    }

    // MARK: Dropping

    /// While the buffers are congested, drops the connections that have been stalled for longest. Asks
    /// the driver for fresh reports on the others.
    mutating func sweepBacklogs(_ context: inout StepContext) {
        let time = context.now.monotonicMilliseconds
        guard buffers.deadline <= time else { return }
        buffers.deadline = .max
        let stalled = slots.indices.compactMap { index in
            slots[index].flow.stalledSince.map { (since: $0, slot: UInt32(index)) }
        }
        for (since, slot) in stalled.sorted(by: <) {
            // Measure a backlog's stall up to the driver's last report, not up to now, so that a
            // pause of this server does not count against the client.
            let seenAt = self[slot].flow.isBlocked ? self[slot].flow.buffers.reportedAt : time
            let isOverdue =
                seenAt - since >= context.settings.stallMilliseconds
                && time - seenAt <= 2 * BufferLedger.sweepMilliseconds
            if isOverdue,
                isCongested || !hugeReplyWaiters.isEmpty || self[slot].phase == .closing
            {
                drop(slot, &context)
            } else if self[slot].flow.isBlocked {
                listAgain(slot, &context)
            }
        }
        grantHugeReplies(&context)
        grantMemory(&context)
        grantFromReserve(&context)
        if !(stalled.isEmpty && frameWaiters.isEmpty && replyWaiters.isEmpty
            && hugeReplyWaiters.isEmpty)
        {
            buffers.scheduleSweep(at: context.now)
        }
    }

    /// Enforces the hard limit on buffers by dropping the connections with the largest and oldest
    /// backlogs. Throttling alone is not enough, because commits fire watches however slowly the
    /// watchers read. A connection with only one queued piece is never dropped.
    mutating func enforceCeiling(_ context: inout StepContext) {
        let ceiling = ceilingBytes
        guard buffers.backlogBytes > ceiling, buffers.usage.queued > ceiling / 8 else { return }
        let time = context.now.monotonicMilliseconds
        let backlogs = all.filter { $0.flow.buffers.pieceCount > 1 }.map {
            let age = Double(time - $0.flow.buffers.progressAt + 1)
            return (weight: Double($0.flow.buffers.usage.queued) * age, slot: $0.id.slot)
        }
        // Free more than is needed, so that the next event does not trigger another sort.
        let target = ceiling - ceiling / 8
        for (_, slot) in backlogs.sorted(by: >) where buffers.backlogBytes > target {
            drop(slot, &context)
        }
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
        revokeGrant(of: slot)
        pause(slot, nil, &context)
    }

    mutating func discardBuffers(of slot: UInt32, _ context: inout StepContext) {
        discardInput(of: slot, &context)
        slots[Int(slot)].flow.buffers.discard(&buffers, at: context.now)
        self[slot].flow.outbox = ByteBuffer()
        self[slot].flow.overdue = []
    }
}
