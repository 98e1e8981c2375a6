import Synchronization

/// Bounds the requests that are buffered for clients with unread replies. Such a client may be blocked in a send, and
/// its pings come behind its requests, so the server keeps reading.
final class ReadAheadBudget: Sendable {
    /// What each connection may buffer in any case.
    private static let ownByteCount = 64 << 10
    /// What all connections together may buffer beyond that.
    private static let sharedByteCount = 64 << 20

    private let used = Atomic(0)

    /// Records how much a connection has buffered now.
    ///
    /// - Parameter share: what it has been charged so far.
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
