/// What a driver holds for a connection whose client is behind with its replies.
package struct BacklogReport: Sendable {
    /// The input that any connection may buffer, whatever the budget.
    package static let ownInputBytes = 64 << 10

    /// Received bytes that the core has not consumed.
    package var inputBytes = 0
    /// Bytes of outboxes that the socket has not taken.
    package var unsentBytes = 0
    /// Whether the client has acknowledged any bytes since the last report.
    package var hasProgressed = false
    /// Whether the client has sent any bytes since the last report. Only that renews its session.
    package var hasNewInput = false

    package init() {}
}
