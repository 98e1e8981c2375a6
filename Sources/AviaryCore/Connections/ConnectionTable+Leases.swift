import AviaryWire
import DequeModule
import NIOCore

/// Leases all buffers beyond a connection's `BufferFloor` from one pool of `ceilingBytes`. Unless the pool
/// has room for a `LongRead`, that happens before they are filled, and a connection waits unread for its lease.
///
/// Input may take half of the pool, and replies fill it to three quarters. So replies always have a quarter,
/// and the last one is for events, which cannot wait.
extension ConnectionTable {
    /// The output that is buffered or promised, and the requests in progress. All of it ends by itself.
    private var drainingBytes: Int {
        @inline(__always) get {
            buffers.usage.output &+ throttle.outstandingCost &+ throttle.expectedReplyBytes
                &+ pool.replyBytes &+ buffers.streamBytes &+ buffers.socketBytes
        }
    }

    private var freeBytes: Int { ceilingBytes - drainingBytes - pool.inputBytes }
    private var freeInputBytes: Int { min(freeBytes, ceilingBytes / 2 - pool.inputBytes) }

    /// Whether large replies have to wait. That can happen far below the memory limit, and so is not the
    /// same as `MeasuredMemory.isShort`.
    var isFull: Bool {
        @inline(__always) get {
            // A frame that is larger than the input's part must not take the replies' part.
            let inputBytes = min(pool.inputBytes, ceilingBytes >> 1)
            return drainingBytes &+ inputBytes > ceilingBytes &- ceilingBytes >> 2
        }
    }

    // MARK: Input

    /// Whether any connection may take a `LongRead`. Those leave a quarter of the input's part to large frames.
    var allowsLongReads: Bool {
        @inline(__always) get {
            pool.inputBytes < (ceilingBytes >> 3) &* 3 && pool.frameWaiters.isEmpty && !isFull
        }
    }

    /// The input that a connection has room for, with a `LongRead` if that is allowed.
    @inline(__always)
    func inputRoom(of slot: UInt32, allowsLongReads: Bool) -> Int {
        let longBytes = allowsLongReads ? LongRead.inputBytes &- self[slot].flow.input.byteCount : 0
        return max(self[slot].flow.inputRoom, longBytes)
    }

    /// How many bytes the driver may read from a connection's socket.
    mutating func readLimit(of slot: UInt32, allowsLongReads: Bool) -> Int {
        let room = inputRoom(of: slot, allowsLongReads: allowsLongReads)
        switch self[slot].flow.pause {
        case nil: return self[slot].flow.isBlocked ? self[slot].flow.inputRoom : room
        case .backlog,
            .memory where self[slot].flow.demand.missingBytes == 0:
            // The client may be blocked in a send, and its pings are behind its requests.
            if self[slot].flow.inputRoom == 0 { leaseReadAhead(to: slot) }
            return self[slot].flow.inputRoom
        case .turn, .login, .rate, .window, .memory, .election, .stop:
            // Requests are waiting already, so a short read would only cost a system call.
            return allowsLongReads && room < LongRead.byteCount ? 0 : room
        }
    }

    /// Leases what the last read has brought beyond the connection's capacity.
    mutating func leaseUnleasedInput(of slot: UInt32) {
        let byteCount = self[slot].flow.input.byteCount - self[slot].flow.inputCapacity
        if byteCount > 0 { leaseInput(byteCount, to: slot) }
    }

    /// Leases the next read to a connection whose requests wait for its client. The step is small beside
    /// what it has filled, since it may have no more to send. It takes no more than it leaves for others.
    private mutating func leaseReadAhead(to slot: UInt32) {
        let wanted = min(LongRead.byteCount, self[slot].flow.input.byteCount / 4)
        let step = max(BufferFloor.inputBytes, wanted)
        let leftBytes = ceilingBytes / 2 - pool.inputBytes - step
        if self[slot].flow.inputLease + step <= leftBytes, step <= freeBytes {
            leaseInput(step, to: slot)
        }
    }

    /// Leases the rest of a partial frame, unless the connection has room for it already. The lease covers
    /// the whole frame, so partial frames cannot hold each other up.
    ///
    /// - Returns: false if the connection has to wait.
    mutating func leaseFirstFrame(of slot: UInt32, at now: Now) -> Bool {
        // A length alone claims nothing: the sender has to fill the floor first.
        guard self[slot].flow.unleasedFrameBytes > 0,
            self[slot].flow.input.byteCount >= BufferFloor.inputBytes
        else { return true }

        let byteCount = self[slot].flow.unleasedFrameBytes
        if !pool.frameWaiters.isEmpty || !hasRoom(forFrame: byteCount) {
            // However many stalled senders one address has, they do not keep out the others.
            let isFirst = pool.frameCounts[self[slot].remote.host] == nil
            guard isFirst, pool.passer == nil, byteCount <= ceilingBytes / 8 else {
                self[slot].flow.demand.missingBytes = self[slot].flow.input.missingBytes
                return false
            }
            pool.passer = self[slot].id
        }
        grantFrame(to: slot, at: now)
        return true
    }

    /// One frame always goes on, since only its completion frees memory. One that is larger than the
    /// input's part needs only an eighth of the pool, or it would never have its turn.
    private func hasRoom(forFrame byteCount: Int) -> Bool {
        pool.frameCounts.isEmpty || min(byteCount, ceilingBytes / 8) <= freeInputBytes
    }

    private mutating func grantFrame(to slot: UInt32, at now: Now) {
        leaseInput(self[slot].flow.unleasedFrameBytes, to: slot)
        precondition(self[slot].flow.unleasedFrameBytes == 0, "a lease covers its whole frame")
        if !exchange(&self[slot].flow.hasLeasedFrame, with: true) {
            let host = self[slot].remote.host
            pool.frameCounts[host, default: 0] += 1
        }
        self[slot].flow.demand.missingBytes = 0
        self[slot].flow.input.reserveFirstFrame()
        self[slot].flow.noteProgress(at: now)
    }

    private mutating func leaseInput(_ byteCount: Int, to slot: UInt32) {
        self[slot].flow.inputLease += byteCount
        pool.inputBytes += byteCount
        precondition(
            (0...pool.inputBytes).contains(self[slot].flow.inputLease),
            "a connection gives back only what it has leased")
    }

    /// Gives back what the connection's input no longer fills. Call when its first frame has gone.
    mutating func returnInput(of slot: UInt32) {
        if exchange(&self[slot].flow.hasLeasedFrame, with: false) {
            let host = self[slot].remote.host
            let left = pool.frameCounts[host, default: 0] - 1
            precondition(left >= 0, "a leased frame is counted for its address")
            pool.frameCounts[host] = left > 0 ? left : nil
            if pool.passer == self[slot].id { pool.passer = nil }
        }

        let lease = self[slot].flow.inputLease
        if lease == 0 { return }
        leaseInput(-min(lease, self[slot].flow.inputRoom), to: slot)
        self[slot].flow.input.shrink()
    }

    // MARK: Replies

    /// The replies that a connection may have without a lease while the pool `isFull`. The floor is
    /// higher if an eighth of the pool allows that for every connection.
    var unleasedReplyBytes: Int { max(BufferFloor.outputBytes, ceilingBytes / 8 / max(1, count)) }

    /// Whether a request has to wait for the lease of its reply.
    @inline(__always)
    func needsLease(for demand: Demand, on slot: UInt32, _ context: inout StepContext) -> Bool {
        guard isFull || lacksRoom(for: demand, &context), self[slot].flow.replyLease == 0 else {
            return false
        }
        return self[slot].flow.waitingCost + self[slot].flow.expectedReplyBytes + demand.replyBytes
            > unleasedReplyBytes
    }

    /// Whether others use more of the pool than the longest reply leaves them.
    var isBusy: Bool { @inline(__always) get { drainingBytes > ceilingBytes >> 3 } }

    /// Whether a reply is too long to be built beside the others, and has to wait for them.
    func lacksRoom(for demand: Demand, _ context: inout StepContext) -> Bool {
        demand.replyBytes > context.settings.maximumListingBytes && isBusy
            && drainingBytes + demand.replyBytes > ceilingBytes
    }

    mutating func returnReplyLease(of slot: UInt32) {
        pool.replyBytes -= exchange(&self[slot].flow.replyLease, with: 0)
        precondition(pool.replyBytes >= 0, "only a leased reply is given back")
    }

    // MARK: Waiters

    /// Passes free memory on to the waiting connections.
    @inline(__always)
    mutating func grantMemory(_ context: inout StepContext) {
        if !pool.frameWaiters.isEmpty { grantFrames(&context) }
        while let waiter = pool.replyWaiters.next {
            let isServed = isWaiting(waiter)
            if isServed, isFull { return }
            pool.replyWaiters.removeNext(isServed: isServed)
            grantReply(to: waiter, &context)
        }
    }

    private mutating func grantFrames(_ context: inout StepContext) {
        while let waiter = pool.frameWaiters.next {
            let (slot, isServed) = (waiter.id.slot, isWaiting(waiter))
            if isServed, !hasRoom(forFrame: self[slot].flow.unleasedFrameBytes) { return }
            pool.frameWaiters.removeNext(isServed: isServed)
            guard isServed else { continue }

            grantFrame(to: slot, at: context.now)
            pause(slot, .turn, &context)
            list(slot, &context)
        }
    }

    /// Must not be called during a turn, whose reply only counts once the driver has reported it.
    mutating func grantHugeReplies(_ context: inout StepContext) {
        while let first = pool.hugeReplyWaiters.first,
            !isWaiting(first) || !lacksRoom(for: self[first.id.slot].flow.demand, &context)
        {
            grantReply(to: pool.hugeReplyWaiters.removeFirst(), &context)
        }
    }

    private mutating func grantReply(to waiter: Waiter, _ context: inout StepContext) {
        guard isWaiting(waiter) else { return }
        let slot = waiter.id.slot
        returnReplyLease(of: slot)
        self[slot].flow.replyLease = max(1, self[slot].flow.demand.replyBytes)
        pool.replyBytes += self[slot].flow.replyLease
        pause(slot, .turn, &context)
        list(slot, &context)
    }
}
