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

    package var outstandingCount: Int {
        pipeline.count + forwarded.count + connections.throttle.parkedCount
    }

    /// Resumes throttled connections after requests have completed.
    mutating func resumeThrottled() {
        connections.submittedCount = pipeline.count + forwarded.count
        connections.releaseHeld(&context)
    }

    /// - Parameters:
    ///   - isLast: no further input is buffered behind the frame.
    ///   - reply: the replies of this turn so far.
    @inline(__always)
    mutating func admission(
        of frame: RawSpan, isLast: Bool, on slot: UInt32, reply: inout ByteBuffer
    ) -> Admission {
        connections.submittedCount = pipeline.count + forwarded.count
        var demand = RequestThrottle.Demand(frameBytes: frame.byteCount)
        if connections.areBuffersFull, !isLast || !admitsLoneReads {
            demand.replyBytes = expectedBytes(frame, on: slot)
        }
        let isTurnOver =
            reply.readableBytes >= settings.maximumReplyBatchBytes
            || context.turnWork >= settings.maximumTurnWork || connections[slot].isSuspended
        if isTurnOver || connections.isThrottled(slot, demand)
            || (!connections.tenants.isEmpty && isDelayedByRate(frame, on: slot, reply: &reply))
        {
            connections[slot].flow.input = .pending
            connections[slot].flow.demand = demand
            return .wait
        }
        let mayBeRefused =
            !settings.requiredSchemes.isEmpty || connections[slot].flow.isLate
            || !connections.tenants.isEmpty
        return mayBeRefused ? verdict(on: frame, slot) : .admit
    }

    /// Whether reads from clients that do not pipeline are still admitted while the buffers are
    /// full. This exemption ends when unsent output exceeds twice its budget, or a connection has
    /// been throttled for too long. Otherwise such reads could keep the buffers full forever and
    /// starve the throttled connections.
    private var admitsLoneReads: Bool {
        if connections.buffers.usage.unsent > 2 * connections.buffers.budget.replyBytes {
            return false
        }
        for id in connections.throttle.held where connections.contains(id) {
            guard case .throttled(let since) = connections[id.slot].flow.input else { continue }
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
        if connections[slot].lacksIdentity(in: settings.requiredSchemes) { return .unauthenticated }
        if connections[slot].flow.isLate, code != .ping, code != .closeSession {
            context.statistics.throttledOperations += 1
            return .refuse(.throttledOp)
        }
        let isOver = connections.tenants.refusesRequest(
            code, on: &connections.slots[Int(slot)], database.access)
        return isOver ? .refuse(.quotaExceeded) : .admit
    }

    func expectedBytes(_ frame: RawSpan, on slot: UInt32) -> Int {
        guard connections[slot].phase == .established else { return 0 }
        return tree.expectedReplyBytes(frame, of: connections[slot].session)
    }

    /// Applies the next slice of a long setWatches, unless it is the last one or is malformed.
    ///
    /// - Returns: true if the frame must stay in the driver's buffer until the connection's next
    ///   turn.
    mutating func applySliceOfSetWatches(
        _ frame: RawSpan, _ admission: Admission, on slot: UInt32, reply: inout ByteBuffer
    ) -> Bool {
        let begun = connections[slot].setWatchesCursor.take()
        var reader = JuteReader(frame)
        guard admission == .admit, connections[slot].phase == .established,
            connections[slot].flow.waiting.isEmpty, let header = try? RequestHeader(from: &reader),
            let code = OpCode(rawValue: header.type), code.setsWatches
        else { return false }
        var cursor = begun ?? SetWatchesCursor(code, at: now)
        defer { connections[slot].setWatchesCursor = cursor }
        guard !cursor.isAtLastSlice(of: reader.remaining),
            let slice = try? cursor.nextSlice(of: reader)
        else { return false }
        database.rearm(slice, on: slot, reply: &reply, &connections, &context)
        answerPingEarly(on: slot, waitingSince: cursor.begunAt, reply: &reply)
        connections[slot].flow.input = .pending
        return true
    }
}
