/// The state of a client's socket. The driver reports it when the socket becomes unwritable or
/// writable, and whenever the connection is listed in between.
package struct BacklogReport: Sendable {
    /// Output bytes that the driver holds because the socket is unwritable.
    package var unsentBytes: Int
    /// Whether the client has acknowledged any bytes since the last report.
    package var hasProgressed: Bool

    package init(unsentBytes: Int = 0, hasProgressed: Bool = false) {
        self.unsentBytes = unsentBytes
        self.hasProgressed = hasProgressed
    }
}
