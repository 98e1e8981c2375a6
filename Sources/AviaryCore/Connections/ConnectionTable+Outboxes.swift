import AviaryWire
import DequeModule
import NIOCore
import Zab

/// Queues replies and events until the driver takes them.
extension ConnectionTable {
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

    /// Closes a connection after its outbox has been sent.
    mutating func close(_ slot: UInt32, _ end: ConnectionEnd, _ context: inout StepContext) {
        // Unsent replies may be discarded below, because they would suggest that the session is
        // still alive. That is unnecessary if the client closed the session itself.
        let hasLeft = self[slot].phase == .ending || self[slot].end == .sessionOver
        if self[slot].end == nil {
            self[slot].end = end
            if !end.isOrdinary {
                context.effects.notices.append(.connectionEnded(self[slot].ended(end)))
            }
        }
        if end.discardsBacklog, !hasLeft {
            self[slot].flow.discardsBacklog = true
            if self[slot].flow.buffers.hasPieces { discardBuffers(of: slot, &context) }
        }
        self[slot].phase = .closing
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
