import NIOCore

/// Infers the servers' `jute.maxbuffer` from lost connections.
///
/// A server does not report that limit, and closes the connection when a request exceeds it. The
/// client cannot distinguish this from any other connection loss, so without this inference a retry
/// loop would resend the request forever.
package struct RequestLimit: Sendable {
    /// How many connections must be lost before a request size is considered over the limit.
    static let lossCount = 5
    /// Requests below this size are never rejected, so that losses caused by an unreliable network
    /// cannot prevent the release of a lock.
    private static let minimumBytes = 1024

    /// For each recently lost connection, the size of its largest unanswered request. An entry is
    /// removed once a request of at least that size is answered.
    private var unansweredBytes: [Int] = []
    /// When to stop rejecting large requests, in case the servers' limit has been raised; nil
    /// before the first rejection.
    private var refusalEnd: NIODeadline?

    /// A request length that the servers do not accept; nil if none is known.
    var excessiveBytes: Int? {
        unansweredBytes.count == Self.lossCount ? unansweredBytes.max() : nil
    }

    mutating func connectionLost(longestUnanswered byteCount: Int) {
        guard byteCount >= Self.minimumBytes else { return }
        unansweredBytes = unansweredBytes.suffix(Self.lossCount - 1) + [byteCount]
        refusalEnd = nil
    }

    mutating func answered(byteCount: Int) {
        guard byteCount >= Self.minimumBytes else { return }
        if !unansweredBytes.isEmpty { unansweredBytes.removeAll { $0 <= byteCount } }
    }

    /// Returns the reason to reject a request, or nil to send it. The rejection period lasts for
    /// `duration` and starts with the first rejection, so that even a slow retry loop receives the
    /// error.
    mutating func complaint(
        aboutByteCount byteCount: Int, at now: NIODeadline, duration: TimeAmount
    ) -> String? {
        guard let excessiveBytes, byteCount >= excessiveBytes else { return nil }
        let end = refusalEnd ?? now + duration
        refusalEnd = end
        guard now < end else { return nil }
        return
            "the request has \(byteCount) bytes, and the last \(Self.lossCount) connections with such a "
            + "request were closed; send less, or raise the servers' jute.maxbuffer"
    }
}
