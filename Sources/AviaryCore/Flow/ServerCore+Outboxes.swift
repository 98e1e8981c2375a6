import AviaryWire
import DequeModule
package import NIOCore

/// Hands replies and events to the driver as a connection's socket drains.
extension ServerCore {
    package struct Outbox: Sendable {
        package enum Next: Sendable {
            case read
            /// Call `receive` again with the buffered frames, if any, once these bytes have been
            /// sent.
            case takeMore
            /// Pass no more frames until the connection appears in `StepEffects.clients` again.
            case wait
            case close
        }

        package let bytes: ByteBuffer
        package let next: Next
        /// With `close`: reset the connection rather than deliver a long backlog.
        package var discardsBacklog = false
        /// With `wait`: keep reading the socket, so that the client's pings are noticed. The wait
        /// depends on other clients and may be long.
        package var readsAhead = false
    }

    /// The bytes to send to a client now, and what the driver does with the connection next.
    package mutating func takeOutbox(of id: ConnectionID, at now: Now) -> Outbox {
        advance(to: now)
        guard connections.contains(id) else { return Outbox(bytes: ByteBuffer(), next: .close) }
        let slot = id.slot
        connections[slot].isListed = false
        if connections[slot].buffers.hasPieces {
            let bytes = connections[slot].buffers.take(
                byteCount: settings.outboxPieceBytes, &buffers, at: now)
            turnWork += bytes.readableBytes / Self.bytesPerWork
            return Outbox(bytes: bytes, next: .takeMore)
        }
        var bytes = ByteBuffer()
        swap(&bytes, &connections[slot].outbox)
        guard connections[slot].phase != .closing else {
            return Outbox(
                bytes: connections[slot].buffers.isDiscarded ? ByteBuffer() : bytes, next: .close,
                discardsBacklog: connections[slot].discardsBacklog)
        }
        let next = next(on: slot)
        return Outbox(bytes: bytes, next: next, readsAhead: next == .wait && areBuffersFull)
    }

    /// Whether the driver has yet to take a connection's outbox. While the socket is unwritable,
    /// the driver calls `report` instead of `takeOutbox`.
    package func isListed(_ id: ConnectionID) -> Bool {
        connections.contains(id) && connections[id.slot].isListed
    }

    /// Whether a connection must be reset if it has unsent output. If so, the driver calls
    /// `takeOutbox` even while the socket is unwritable.
    package func discardsBacklog(_ id: ConnectionID) -> Bool {
        connections.contains(id) && connections[id.slot].discardsBacklog
    }

    /// Adds a connection to `StepEffects.clients`, so that the driver takes its outbox.
    mutating func list(_ slot: UInt32) {
        if connections[slot].isListed { return }
        connections[slot].isListed = true
        effects.clients.append(connections[slot].id)
    }

    /// Like `list`, but also adds a connection that is already listed. The driver does not take the
    /// outbox of an unwritable socket, so such a connection stays marked as listed.
    mutating func listAgain(_ slot: UInt32) {
        connections[slot].isListed = false
        list(slot)
    }

    /// Closes a connection after its outbox has been sent.
    mutating func close(_ slot: UInt32, _ end: ConnectionEnd) {
        // Unsent replies may be discarded below, because they would suggest that the session is
        // still alive. That is unnecessary if the client closed the session itself.
        let hasLeft = connections[slot].phase == .ending || connections[slot].end == .sessionOver
        if connections[slot].end == nil {
            connections[slot].end = end
            if !end.isOrdinary {
                effects.notices.append(.connectionEnded(connections[slot].ended(end)))
            }
        }
        if end.discardsBacklog, !hasLeft {
            connections[slot].discardsBacklog = true
            if connections[slot].buffers.hasPieces { discardBuffers(of: slot) }
        }
        connections[slot].phase = .closing
        listAgain(slot)
    }

    /// Moves a long outbox into the connection's queue, where it counts against the budget.
    @inline(__always)
    mutating func accountForOutbox(of slot: UInt32) {
        if connections[slot].outbox.readableBytes < settings.outboxPieceBytes { return }
        queueOutbox(of: slot)
        enforceCeiling()
    }

    mutating func queueOutbox(of slot: UInt32) {
        var bytes = ByteBuffer()
        swap(&bytes, &connections[slot].outbox)
        connections[slot].buffers.append(bytes, &buffers, at: now)
    }
}
