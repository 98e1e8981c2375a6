import AviaryWire
import DequeModule
import NIOCore
import Zab

/// Keeps the buffers of all connections within the memory budget.
extension ConnectionTable {
    private static let sweepMilliseconds: Int64 = 250

    /// Whether pipelined requests, and requests for large replies, have to wait.
    var areBuffersFull: Bool {
        buffers.usage.unsent + throttle.outstandingCost + throttle.expectedReplyBytes
            > buffers.budget.replyBytes
    }

    mutating func wakeStarved(_ context: inout StepContext) {
        for id in exchange(&buffers.starved, with: []) where contains(id) {
            self[id.slot].flow.buffers.isStarved = false
            listAgain(id.slot, &context)
        }
    }

    mutating func discardBuffers(of slot: UInt32, _ context: inout StepContext) {
        let hadInput = self[slot].flow.buffers.usage.readAhead > 0
        slots[Int(slot)].flow.buffers.discard(&buffers, at: context.now)
        self[slot].flow.outbox = ByteBuffer()
        self[slot].flow.overdue = []
        if hadInput { wakeStarved(&context) }
    }

    /// Under memory pressure, drops the connections that have been stalled for longest, and asks
    /// the driver for fresh reports on the others.
    mutating func sweepBacklogs(_ context: inout StepContext) {
        let time = context.now.monotonicMilliseconds
        guard buffers.deadline <= time else { return }
        let backlogs = all.filter { $0.flow.buffers.usage.total > 0 }
            .map { (slot: $0.id.slot, progressAt: $0.flow.buffers.progressAt) }
            .sorted { ($0.progressAt, $0.slot) < ($1.progressAt, $1.slot) }
        for (slot, progressAt) in backlogs where buffers.isUnderPressure {
            // Measure the stall up to the driver's last report, not up to now, so that a pause of
            // this server does not count against the client.
            let reportedAt = self[slot].flow.buffers.reportedAt
            let usage = self[slot].flow.buffers.usage
            if usage.unsent > 0,
                reportedAt - progressAt >= context.settings.stalledReaderMilliseconds,
                time - reportedAt <= 2 * Self.sweepMilliseconds
            {
                drop(slot, &context)
            } else {
                listAgain(slot, &context)
            }
        }
        buffers.deadline = buffers.isUnderPressure ? time + Self.sweepMilliseconds : .max
    }

    /// Enforces the hard limit on buffers by dropping the connections with the largest and oldest
    /// backlogs. Throttling alone is not enough, because commits fire watches however slowly the
    /// watchers read. A connection with only one queued piece is never dropped.
    mutating func enforceCeiling(_ context: inout StepContext) {
        let ceiling = ceilingBytes
        guard buffers.usage.total > ceiling, buffers.usage.queued > ceiling / 8 else { return }
        let time = context.now.monotonicMilliseconds
        let backlogs = all.filter { $0.flow.buffers.pieceCount > 1 }.map {
            let age = Double(time - $0.flow.buffers.progressAt + 1)
            return (weight: Double($0.flow.buffers.usage.queued) * age, slot: $0.id.slot)
        }
        // Free more than is needed, so that the next event does not trigger another sort.
        let target = ceiling - ceiling / 8
        for (_, slot) in backlogs.sorted(by: >) where buffers.usage.total > target {
            drop(slot, &context)
        }
    }

    private mutating func drop(_ slot: UInt32, _ context: inout StepContext) {
        context.statistics.backlogsDropped += 1
        let end = ConnectionEnd.unreadReplies(bytes: self[slot].flow.buffers.usage.total)
        discardBuffers(of: slot, &context)
        self[slot].flow.discardsBacklog = true
        close(slot, end, &context)
        releaseHeld(&context)
    }

    @inline(__always)
    func isThrottled(_ slot: UInt32, _ demand: RequestThrottle.Demand) -> Bool {
        let cost = self[slot].flow.waitingCost + self[slot].flow.expectedReplyBytes
        return throttle.holds(
            demand, waitingCost: self[slot].flow.waiting.isEmpty ? nil : cost,
            outstanding: outstandingCount, isFull: areBuffersFull)
    }

    /// The driver's next action on a connection's socket.
    mutating func next(on slot: UInt32, _ context: inout StepContext) -> Outbox.Next {
        if !self[slot].flow.overdue.isEmpty { return .takeMore }
        let input = self[slot].flow.input
        if self[slot].phase == .establishing { return input == .consumed ? .read : .wait }
        if self[slot].kerberos.isChecking || self[slot].membership.isDelayed(at: context.now) {
            return .wait
        }
        guard isThrottled(slot, self[slot].flow.demand) else {
            return input == .consumed ? .read : .takeMore
        }
        if input == .pending {
            self[slot].flow.input = .throttled(since: context.now.monotonicMilliseconds)
        }
        if !self[slot].flow.isHeld {
            self[slot].flow.isHeld = true
            throttle.held.append(self[slot].id)
            context.statistics.throttleWaits += 1
        }
        return .wait
    }

    /// Resumes throttled connections after requests have completed, or buffers have drained.
    mutating func releaseHeld(_ context: inout StepContext) {
        if throttle.held.isEmpty || outstandingCount > context.settings.globalOutstandingLimit {
            return
        }
        var candidates: [ConnectionID] = []
        swap(&candidates, &throttle.held)
        for id in candidates where contains(id) {
            if isThrottled(id.slot, self[id.slot].flow.demand) {
                throttle.held.append(id)
            } else {
                self[id.slot].flow.isHeld = false
                list(id.slot, &context)
            }
        }
    }

    /// Whether a connection's frames were held for longer than `throttled_op_wait_time`.
    func isHeldTooLong(_ slot: UInt32, _ context: inout StepContext) -> Bool {
        guard case .throttled(let since) = self[slot].flow.input else { return false }
        let limit = context.settings.throttledOpWaitMilliseconds
        return limit > 0 && context.now.monotonicMilliseconds - since > limit
    }

    mutating func resumeDelayed(_ context: inout StepContext) {
        while let id = tenants.popDelayed(at: context.now) {
            if contains(id) { list(id.slot, &context) }
        }
    }
}
