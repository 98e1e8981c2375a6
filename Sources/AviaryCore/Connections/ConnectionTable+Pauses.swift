import AviaryWire
import DequeModule
import NIOCore

/// Decides when a connection's requests have to wait, and when they go on.
extension ConnectionTable {
    typealias Pause = ConnectionFlow.Pause
    typealias Demand = ConnectionFlow.Demand

    private static let progressStepBytes = 48 << 10

    /// Why a request with this demand cannot be processed now; nil if it can.
    @inline(__always)
    mutating func obstacle(to demand: Demand, on slot: UInt32, _ context: inout StepContext)
        -> Pause?
    {
        if slots[Int(slot)].flow.isHeld { return .election }
        if slots[Int(slot)].phase == .establishing || slots[Int(slot)].kerberos.isChecking {
            return .login
        }
        if slots[Int(slot)].flow.buffers.blocksRequests || !slots[Int(slot)].flow.overdue.isEmpty {
            return .turn
        }
        if !takesRequests { return .stop }
        if slots[Int(slot)].tenancy.isDelayed(at: context.now) { return .rate }
        if waitsForWindow(demand, on: slot, &context) { return .window }
        return demand.missingBytes > 0 || needsLease(for: demand, on: slot, &context)
            ? .memory : nil
    }

    /// Why a complete frame cannot be processed in this turn; nil if it can.
    ///
    /// - Parameter replyBytes: the replies of this turn so far.
    @inline(__always)
    mutating func obstacle(
        to frame: RawSpan, after replyBytes: Int, on slot: UInt32, _ tree: borrowing DataTree,
        _ context: inout StepContext
    ) -> Pause? {
        var demand = Demand()
        var isTurnOver =
            replyBytes >= context.settings.maximumReplyBatchBytes
            || context.turnWork >= context.settings.maximumTurnWork
        if frame.byteCount > RequestThrottle.smallFrameBytes, Self.isWrite(frame) {
            demand.writeBytes = frame.byteCount
        }
        if isFull, self[slot].phase == .established {
            demand.replyBytes = tree.expectedReplyBytes(frame, of: self[slot].session)
            isTurnOver =
                isTurnOver
                || context.turnWork > 0
                    && replyBytes + self[slot].flow.expectedReplyBytes + demand.replyBytes
                        > unleasedReplyBytes
        } else if isBusy, Self.code(of: frame) == .multiRead {
            demand.replyBytes = tree.expectedReplyBytes(frame, of: self[slot].session)
        }
        guard let pause = obstacle(to: demand, on: slot, &context) ?? (isTurnOver ? .turn : nil)
        else { return nil }
        self[slot].flow.demand = demand
        return pause
    }

    @inline(__always)
    private mutating func waitsForWindow(
        _ demand: Demand, on slot: UInt32, _ context: inout StepContext
    ) -> Bool {
        if throttle.outstandingCount == 0 { return false }
        let id = self[slot].id
        return throttle.holds(id, &slots[Int(slot)].flow, demand, context.settings)
    }

    private static func isWrite(_ frame: RawSpan) -> Bool {
        let kind = code(of: frame)?.kind
        return kind == .write || kind == .keeperWrite
    }

    static func isMulti(_ frame: RawSpan) -> Bool {
        let code = code(of: frame)
        return code == .multi || code == .multiRead
    }

    private static func code(of frame: RawSpan) -> OpCode? {
        var reader = JuteReader(frame)
        return (try? RequestHeader(from: &reader)).flatMap { OpCode(rawValue: $0.type) }
    }

    /// Keeps input that arrives outside a turn.
    mutating func postpone(_ bytes: inout ByteBuffer, on slot: UInt32, _ context: inout StepContext)
    {
        if bytes.readableBytes == 0 { return }
        if self[slot].flow.pause == nil { pause(slot, .turn, &context) }
        // Only whole steps count as progress, or a trickle could hold a frame's lease for hours.
        let begun = self[slot].flow.input.byteCount % Self.progressStepBytes
        if begun + bytes.readableBytes >= Self.progressStepBytes {
            self[slot].flow.noteProgress(at: context.now)
        }
        self[slot].flow.input.append(&bytes)
        chargeInput(of: slot, &context)
    }

    /// Records what a connection is waiting for after a turn that has left input.
    ///
    /// - Parameters:
    ///   - obstacle: why the turn ended; nil if it ran out of complete frames.
    ///   - hasAdvanced: the turn has processed a frame.
    mutating func endTurn(
        of slot: UInt32, at obstacle: Pause?, hasAdvanced: Bool, _ context: inout StepContext
    ) {
        chargeInput(of: slot, &context)
        // A frame keeps its lease while it waits for the window, or leases would outpace commits.
        if hasAdvanced {
            returnInput(of: slot)
            returnReplyLease(of: slot)
            self[slot].flow.noteProgress(at: context.now)
        }

        var next = obstacle
        if next == nil, !leaseFirstFrame(of: slot, at: context.now) { next = .memory }
        // A connection that has got nowhere keeps its place in the queue.
        if hasAdvanced || next != self[slot].flow.pause { pause(slot, next, &context) }
        grantMemory(&context)
    }

    /// Begins a pause, or ends one.
    mutating func pause(_ slot: UInt32, _ reason: Pause?, _ context: inout StepContext) {
        if self[slot].flow.pause == .window { throttle.waiterCount -= 1 }
        if throttle.favored == self[slot].id { throttle.favored = nil }
        self[slot].flow.begin(reason, at: context.now)
        let waiter = Waiter(id: self[slot].id, pauseNumber: self[slot].flow.pauseNumber)
        switch reason {
        case .window:
            throttle.waiters.append(waiter)
            throttle.waiterCount += 1
        case .memory:
            if self[slot].flow.demand.missingBytes > 0 {
                pool.frameWaiters.all.append(waiter)
            } else if lacksRoom(for: self[slot].flow.demand, &context) {
                pool.hugeReplyWaiters.append(waiter)
            } else {
                pool.replyWaiters.all.append(waiter)
            }
            buffers.scheduleSweep(at: context.now)
        case nil, .turn, .backlog, .login, .rate, .election, .stop: return
        }
        context.statistics.throttleWaits += 1
    }

    func isWaiting(_ waiter: Waiter) -> Bool {
        contains(waiter.id) && self[waiter.id.slot].flow.pauseNumber == waiter.pauseNumber
    }

    /// Lists the connections for which the write window has room. Call after requests have completed.
    mutating func openWindow(_ context: inout StepContext) {
        grantMemory(&context)
        if throttle.waiters.isEmpty { return }
        var waiters = exchange(&throttle.waiters, with: [])
        waiters.removeAll { !isWaiting($0) }
        for waiter in waiters {
            let (slot, demand) = (waiter.id.slot, self[waiter.id.slot].flow.demand)
            if waitsForWindow(demand, on: slot, &context) { continue }
            if throttle.favored == nil, demand.writeBytes > 0, self[slot].flow.waiting.isEmpty {
                throttle.favored = waiter.id
            }
            list(slot, &context)
        }
        throttle.waiters = waiters
    }

    /// Lists the connections whose tenants' delays are over.
    mutating func resumeDelayed(_ context: inout StepContext) {
        while let id = tenants.popDelayed(at: context.now) {
            if contains(id) { list(id.slot, &context) }
        }
    }

    /// Whether a connection has been throttled for longer than `throttled_op_wait_time`.
    @inline(__always)
    func isLate(_ slot: UInt32, _ context: inout StepContext) -> Bool {
        let limit = context.settings.throttledOpWaitMilliseconds
        return limit > 0 && (self[slot].flow.pause == .window || self[slot].flow.pause == .memory)
            && context.now.monotonicMilliseconds - self[slot].flow.pausedAt > limit
    }

    mutating func admission(
        of frame: RawSpan, on slot: UInt32, _ access: AccessControl, _ context: inout StepContext
    ) -> Admission {
        var reader = JuteReader(frame)
        guard self[slot].phase == .established,
            let header = try? RequestHeader(from: &reader)
        else { return .admit }
        let code = OpCode(rawValue: header.type)
        if code?.kind == .authentication { return .admit }
        if self[slot].lacksIdentity(in: context.settings.requiredSchemes) {
            return .unauthenticated
        }
        if isLate(slot, &context), code != .ping, code != .closeSession {
            context.statistics.throttledOperations += 1
            return .refuse(.throttledOp)
        }
        let refusal = tenants.refusal(of: code, on: &slots[Int(slot)], access, &context)
        return refusal.map { .refuse($0) } ?? .admit
    }
}
