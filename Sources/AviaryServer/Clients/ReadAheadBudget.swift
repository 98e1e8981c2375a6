import Synchronization

/// Bounds the requests that are buffered for clients with unread replies. Such a client may be blocked in a send, and
/// its pings come behind its requests, so the server keeps reading.
final class ReadAheadBudget: Sendable {
    /// The number of bytes that each connection may always buffer.
    private static let ownByteCount = 64 << 10
    /// The number of additional bytes that all connections together may buffer.
    private static let sharedByteCount = 64 << 20

    private let used = Atomic(0)

    /// Records how much a connection has buffered now.
    ///
    /// - Parameter share: the bytes that the connection has been charged so far.
    func charge(_ byteCount: Int, to share: inout Int) {
        let excess = max(0, byteCount - Self.ownByteCount)
        if excess == share { return }
        used.add(excess - share, ordering: .relaxed)
        share = excess
    }

    func admitsMore(than byteCount: Int) -> Bool {
        byteCount < Self.ownByteCount || used.load(ordering: .relaxed) < Self.sharedByteCount
    }
}
