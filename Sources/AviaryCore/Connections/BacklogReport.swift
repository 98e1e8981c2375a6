/// The driver's report of its buffers for a connection whose client is slow to read replies.
package struct BacklogReport: Sendable {
    /// The input bytes that any connection may buffer, regardless of the memory budget.
    package static let ownInputBytes = 64 << 10

    /// Received bytes that the core has not consumed.
    package var inputBytes = 0
    /// Output bytes that the driver holds and could not yet write to the socket.
    package var unsentBytes = 0
    /// Whether the client has acknowledged any bytes since the last report.
    package var hasProgressed = false
    /// Whether the client has sent any bytes since the last report. Only new input renews its
    /// session.
    package var hasNewInput = false

    package init() {}
}
