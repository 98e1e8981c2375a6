import AviaryWire
import DequeModule
import NIOCore

/// Decides whether a connection's next frame is processed now, later or not at all.
extension ServerCore {
    enum Admission: Equatable {
        case admit
        /// The frame stays in the driver's buffer; `next(on:)` determines when it is retried.
        case wait
        /// The request is rejected; the error is sent after the replies to earlier requests.
        case refuse(ZooKeeperError)
        /// The client has not authenticated as required, so its connection is closed.
        case unauthenticated
    }

    package var outstandingCount: Int { inFlight.count + forwarded.count + throttle.parkedCount }

    /// - Parameters:
    ///   - isLast: no further input is buffered behind the frame.
    ///   - reply: the replies of this turn so far.
    @inline(__always)
    mutating func admission(
        of frame: RawSpan, isLast: Bool, on slot: UInt32, reply: inout ByteBuffer
    ) -> Admission {
        var demand = RequestThrottle.Demand(frameBytes: frame.byteCount)
        if areBuffersFull, !isLast || !admitsLoneReads {
            demand.replyBytes = expectedBytes(frame, on: slot)
        }
        let isTurnOver =
            reply.readableBytes >= settings.maximumReplyBatchBytes
            || turnWork >= settings.maximumTurnWork || connections[slot].isSuspended
        if isTurnOver || isThrottled(slot, demand)
            || (!tenants.isEmpty && isDelayedByRate(frame, on: slot, reply: &reply))
        {
            connections[slot].input = .pending
            connections[slot].demand = demand
            return .wait
        }
        let mayBeRefused =
            !settings.requiredSchemes.isEmpty || connections[slot].isLate || !tenants.isEmpty
        return mayBeRefused ? verdict(on: frame, slot) : .admit
    }

    /// Whether reads from clients that do not pipeline are still admitted while the buffers are
    /// full. This exemption ends when unsent output exceeds twice its budget, or a connection has
    /// been throttled for too long. Otherwise such reads could keep the buffers full forever and
    /// starve the throttled connections.
    private var admitsLoneReads: Bool {
        if buffers.usage.unsent > 2 * buffers.budget.replyBytes { return false }
        for id in throttle.held where connections.contains(id) {
            guard case .throttled(let since) = connections[id.slot].input else { continue }
            if now.monotonicMilliseconds - since > settings.stalledReaderMilliseconds {
                return false
            }
        }
        return true
    }

    private mutating func verdict(on frame: RawSpan, _ slot: UInt32) -> Admission {
        var reader = JuteReader(frame)
        guard connections[slot].phase == .established,
            let header = try? RequestHeader(from: &reader)
        else { return .admit }
        let code = OpCode(rawValue: header.type)
        if code?.kind == .authentication { return .admit }
        if lacksAuthentication(slot) { return .unauthenticated }
        if connections[slot].isLate, code != .ping, code != .closeSession {
            statistics.throttledOperations += 1
            return .refuse(.throttledOp)
        }
        let isOver = tenants.refusesRequest(code, on: &connections[slot], preparer.access)
        return isOver ? .refuse(.quotaExceeded) : .admit
    }

    @inline(__always)
    private func isThrottled(_ slot: UInt32, _ demand: RequestThrottle.Demand) -> Bool {
        let cost = connections[slot].waitingCost + connections[slot].expectedReplyBytes
        return throttle.holds(
            demand, waitingCost: connections[slot].waiting.isEmpty ? nil : cost,
            outstanding: outstandingCount, isFull: areBuffersFull)
    }

    /// The driver's next action on a connection's socket.
    mutating func next(on slot: UInt32) -> Outbox.Next {
        if !connections[slot].overdue.isEmpty { return .takeMore }
        let input = connections[slot].input
        if connections[slot].phase == .establishing { return input == .consumed ? .read : .wait }
        if connections[slot].kerberos.isChecking || connections[slot].membership.isDelayed(at: now)
        {
            return .wait
        }
        guard isThrottled(slot, connections[slot].demand) else {
            return input == .consumed ? .read : .takeMore
        }
        if input == .pending {
            connections[slot].input = .throttled(since: now.monotonicMilliseconds)
        }
        if !connections[slot].isHeld {
            connections[slot].isHeld = true
            throttle.held.append(connections[slot].id)
            statistics.throttleWaits += 1
        }
        return .wait
    }

    /// Resumes throttled connections after requests have completed, or buffers have drained.
    mutating func releaseHeld() {
        if throttle.held.isEmpty || outstandingCount > settings.globalOutstandingLimit { return }
        var candidates: [ConnectionID] = []
        swap(&candidates, &throttle.held)
        for id in candidates where connections.contains(id) {
            if isThrottled(id.slot, connections[id.slot].demand) {
                throttle.held.append(id)
            } else {
                connections[id.slot].isHeld = false
                list(id.slot)
            }
        }
    }

    /// Whether a connection's frames were held for longer than `throttled_op_wait_time`.
    func isHeldTooLong(_ slot: UInt32) -> Bool {
        guard case .throttled(let since) = connections[slot].input else { return false }
        let limit = settings.throttledOpWaitMilliseconds
        return limit > 0 && now.monotonicMilliseconds - since > limit
    }

    func expectedBytes(_ frame: RawSpan, on slot: UInt32) -> Int {
        guard connections[slot].phase == .established else { return 0 }
        return tree.expectedReplyBytes(frame, of: connections[slot].session)
    }
}
