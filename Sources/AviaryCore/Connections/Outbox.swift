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
    /// With `close`: reset the connection in any case, since its memory cannot wait for the client.
    package var resets = false
    /// With `close`: the server is stopping, and has answered every request that it has taken.
    package var isDrained = false
    /// With `isDrained`: the client may not have read the reply to a write, so wait until it hangs up.
    package var lingers = false
    /// How many bytes the driver may read from the socket, until it takes the next outbox.
    package var readLimit = BufferFloor.inputBytes
    /// The part of `readLimit` that is leased. The rest holds only while the latest outbox of any
    /// connection `allowsLongReads`.
    package var leasedReadLimit = BufferFloor.inputBytes
    package var allowsLongReads = false
    /// The size of the requests that are waiting for a turn.
    package var inputBytes = 0
    /// The size of output that exceeded the driver's limit. The driver must come back for it.
    package var withheldBytes = 0
    /// The watch events that this connection's writes have fired since its last outbox.
    package var firedEvents = 0

    package var wantsInput: Bool { readLimit > 0 }
}
