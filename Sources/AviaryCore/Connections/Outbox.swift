package import NIOCore

/// The bytes to send to a client now, and what the driver does with the connection next.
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
