import AviaryWire
import DequeModule
import NIOCore

/// Hands replies and events to the driver as a connection's socket drains.
extension ServerCore {
    /// The bytes to send to a client now, and what the driver does with the connection next.
    package mutating func takeOutbox(of id: ConnectionID, at now: Now) -> Outbox {
        context.now = now
        guard connections.contains(id) else { return Outbox(bytes: ByteBuffer(), next: .close) }
        let slot = id.slot
        connections[slot].flow.isListed = false
        if connections[slot].flow.buffers.hasPieces {
            let bytes = connections.slots[Int(slot)].flow.buffers.take(
                byteCount: settings.outboxPieceBytes, &connections.buffers, at: now)
            context.turnWork += bytes.readableBytes / StepContext.bytesPerWork
            return Outbox(bytes: bytes, next: .takeMore)
        }
        var bytes = ByteBuffer()
        swap(&bytes, &connections[slot].flow.outbox)
        guard connections[slot].phase != .closing else {
            return Outbox(
                bytes: connections[slot].flow.buffers.isDiscarded ? ByteBuffer() : bytes,
                next: .close,
                discardsBacklog: connections[slot].flow.discardsBacklog)
        }
        let next = connections.next(on: slot, &context)
        return Outbox(
            bytes: bytes, next: next, readsAhead: next == .wait && connections.areBuffersFull)
    }

    /// Whether the driver has yet to take a connection's outbox. While the socket is unwritable,
    /// the driver calls `report` instead of `takeOutbox`.
    package func isListed(_ id: ConnectionID) -> Bool {
        connections.contains(id) && connections[id.slot].flow.isListed
    }

    /// Whether a connection must be reset if it has unsent output. If so, the driver calls
    /// `takeOutbox` even while the socket is unwritable.
    package func discardsBacklog(_ id: ConnectionID) -> Bool {
        connections.contains(id) && connections[id.slot].flow.discardsBacklog
    }
}
