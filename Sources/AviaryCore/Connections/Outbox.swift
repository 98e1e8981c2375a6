package import NIOCore

/// The bytes to send to a client now, and what the driver does with the connection next.
package struct Outbox: Sendable {
    package enum Next: Sendable {
        /// Nothing, until the client sends more.
        case read
        /// Give the connection another turn, unless these bytes make its socket unwritable.
        case takeMore
        /// Nothing, until the connection appears in `StepEffects.clients` again.
        case wait
        case close
    }

    package var bytes = ByteBuffer()
    package let next: Next
    /// With `close`: reset the connection rather than deliver a long backlog.
    package var discardsBacklog = false
    /// Whether to keep reading the socket.
    package var wantsInput = true
    /// The size of the requests that are waiting for a turn.
    package var inputBytes = 0
}
