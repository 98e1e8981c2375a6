/// Tells from a socket's counters whether its peer is waiting to resend input that the kernel has dropped.
///
/// The kernel's own count of drops cannot tell. It includes the probes of a closed window, which lose
/// nothing: such a peer continues as soon as the server reads.
package struct InputLoss: Sendable {
    /// The segments with data that have arrived, and the bytes that were accepted. Both wrap around.
    package typealias Counters = (segments: UInt32, acceptedBytes: UInt32)

    /// Whether the latest data was dropped. The peer sends it again after ever longer pauses.
    package private(set) var isPending = false
    private var counters: Counters?

    package init() {}

    package mutating func note(_ next: Counters) {
        guard let last = exchange(&counters, with: next) else { return }
        if next.acceptedBytes != last.acceptedBytes {
            isPending = false
        } else if next.segments != last.segments {
            isPending = true
        }
    }
}
