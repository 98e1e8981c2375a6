import AviaryWire
import DequeModule
import NIOCore
import Zab

/// Queues replies and events until the driver takes them.
extension ConnectionTable {
    /// See `ServerCore.takeOutbox`.
    @inline(__always)
    mutating func takeOutbox(of slot: UInt32, limit: Int, _ context: inout StepContext) -> Outbox {
        active.insert(slot)
        guard self[slot].flow.pause == nil, self[slot].flow.buffers.usage.total == 0,
            !self[slot].flow.buffers.hasPieces, self[slot].flow.outbox.readableBytes <= limit,
            self[slot].flow.overdue.isEmpty, self[slot].phase != .closing, !self[slot].flow.isHeld
        else { return takeBusyOutbox(of: slot, limit: limit, &context) }
        (self[slot].flow.isListed, self[slot].flow.isReading) = (false, true)
        self[slot].load.bytesOut &+= self[slot].flow.outbox.readableBytes
        let isLong = allowsLongReads
        return Outbox(
            bytes: exchange(&self[slot].flow.outbox, with: ByteBuffer()), next: .read,
            readLimit: inputRoom(of: slot, allowsLongReads: isLong),
            leasedReadLimit: self[slot].flow.inputRoom, allowsLongReads: isLong,
            firedEvents: exchange(&self[slot].flow.firedEvents, with: 0))
    }

    private mutating func takeBusyOutbox(of slot: UInt32, limit: Int, _ context: inout StepContext)
        -> Outbox
    {
        let (next, byteCount) = (next(on: slot, &context), self[slot].flow.nextOutputBytes)
        // A client that has lost its session or its server is cut off without waiting for a turn.
        let isWithheld = byteCount > limit && !self[slot].flow.discardsBacklog
        var outbox = Outbox(next: isWithheld && next != .takeMore ? .wait : next)
        outbox.withheldBytes = isWithheld ? byteCount : 0
        outbox.firedEvents = exchange(&self[slot].flow.firedEvents, with: 0)
        outbox.discardsBacklog = self[slot].flow.discardsBacklog
        if next == .close, self[slot].end?.resets == true { outbox.resets = true }
        if next == .close, case .stopping(let lingers) = self[slot].end {
            (outbox.isDrained, outbox.lingers) = (true, lingers)
        }
        outbox.inputBytes = self[slot].flow.input.byteCount
        outbox.allowsLongReads = allowsLongReads
        outbox.readLimit = readLimit(of: slot, allowsLongReads: outbox.allowsLongReads)
        outbox.leasedReadLimit = min(outbox.readLimit, self[slot].flow.inputRoom)
        self[slot].flow.isReading = outbox.wantsInput
        if isWithheld || self[slot].flow.isBlocked && next != .close { return outbox }
        self[slot].flow.isListed = false
        if self[slot].flow.isHeld {
            // Only the output from before the hold goes out.
            guard self[slot].flow.buffers.blocksRequests else { return outbox }
            outbox.bytes = slots[Int(slot)].flow.buffers.take(
                byteCount: 0, &buffers, at: context.now)
        } else if self[slot].flow.buffers.hasPieces {
            outbox.bytes = slots[Int(slot)].flow.buffers.take(
                byteCount: min(limit, context.settings.outboxPieceBytes), &buffers, at: context.now)
            context.turnWork += outbox.bytes.readableBytes / StepContext.bytesPerWork
        } else if !self[slot].flow.buffers.isDiscarded {
            swap(&outbox.bytes, &self[slot].flow.outbox)
        }
        self[slot].load.bytesOut += outbox.bytes.readableBytes
        return outbox
    }

    /// Brings the reason for a pause up to date.
    private mutating func next(on slot: UInt32, _ context: inout StepContext) -> Outbox.Next {
        if self[slot].flow.discardsBacklog { return .close }
        let reason: Pause?
        if self[slot].flow.isBlocked {
            reason = .backlog
        } else if self[slot].flow.isHeld, !self[slot].flow.buffers.blocksRequests {
            // A client that hangs up now is not waited for.
            if self[slot].flow.pause ?? .election != .election { pause(slot, .election, &context) }
            return .read
        } else if self[slot].flow.buffers.hasPieces {
            return .takeMore
        } else if self[slot].phase == .closing {
            return .close
        } else if self[slot].flow.pause == nil {
            return self[slot].flow.overdue.isEmpty ? .read : .takeMore
        } else {
            // More of a large frame may have arrived since its demand was recorded.
            if self[slot].flow.input.missingBytes == 0 { self[slot].flow.demand.missingBytes = 0 }
            reason = obstacle(to: self[slot].flow.demand, on: slot, &context)
        }
        guard let reason, reason != .turn else { return .takeMore }
        if self[slot].flow.pause ?? reason != reason { pause(slot, reason, &context) }
        return .wait
    }

    /// Adds a connection to `StepEffects.clients`, so that the driver takes its outbox.
    mutating func list(_ slot: UInt32, _ context: inout StepContext) {
        if self[slot].flow.isListed { return }
        self[slot].flow.isListed = true
        context.effects.clients.append(self[slot].id)
    }

    /// Like `list`, but also adds a connection that is already listed. The driver does not take the
    /// outbox of an unwritable socket, so such a connection stays marked as listed.
    mutating func listAgain(_ slot: UInt32, _ context: inout StepContext) {
        self[slot].flow.isListed = false
        list(slot, &context)
    }

    /// Notes the watch events that a write has fired, if its client is connected to this server.
    mutating func count(firedEvents: Int, by id: ConnectionID?) {
        if let id, contains(id) { self[id.slot].flow.firedEvents += firedEvents }
    }

    /// Closes a connection after its outbox has been sent.
    mutating func close(_ slot: UInt32, _ end: ConnectionEnd, _ context: inout StepContext) {
        // Unsent replies may be discarded below, because they would suggest that the session is
        // still alive. That is unnecessary if the client closed the session itself.
        let hasLeft = self[slot].phase == .ending || self[slot].end == .sessionOver
        if self[slot].end == nil {
            self[slot].end = end
            var isReported = !end.isOrdinary
            if case .roleChanged(let reason) = end, self[slot].session != .none {
                context.statistics.connectionsClosedByElections[reason, default: 0] += 1
                isReported = true
            }
            if isReported {
                context.effects.notices.append(.connectionEnded(self[slot].ended(end)))
            }
        }
        if self[slot].flow.heldUntil.take() != nil {
            self[slot].flow.discardsBacklog = true
            discardBuffers(of: slot, &context)
        } else if end.discardsBacklog, !hasLeft {
            self[slot].flow.discardsBacklog = true
            if self[slot].flow.buffers.hasPieces { discardBuffers(of: slot, &context) }
        }
        self[slot].phase = .closing
        discardInput(of: slot, &context)
        listAgain(slot, &context)
    }

    /// Moves a long outbox into the connection's queue, where it counts against the budget.
    @inline(__always)
    mutating func accountForOutbox(of slot: UInt32, _ context: inout StepContext) {
        if self[slot].flow.outbox.readableBytes < context.settings.outboxPieceBytes { return }
        queueOutbox(of: slot, &context)
        enforceCeiling(&context)
    }

    mutating func queueOutbox(of slot: UInt32, _ context: inout StepContext) {
        var bytes = ByteBuffer()
        swap(&bytes, &self[slot].flow.outbox)
        slots[Int(slot)].flow.buffers.append(bytes, &buffers, at: context.now)
    }
}
