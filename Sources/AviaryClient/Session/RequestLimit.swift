import NIOCore

/// Infers the servers' `jute.maxbuffer` from lost connections.
///
/// A server does not report that limit, and closes the connection instead of refusing a longer
/// request. That looks like any lost reply, so every retry loop would repeat the request forever.
package struct RequestLimit: Sendable {
    /// How many connections must be lost before a length is considered too long.
    static let lossCount = 5
    /// Shorter requests are never refused, so a failing network cannot block a lock's release.
    private static let minimumBytes = 1024

    /// The longest unanswered request of each recently lost connection, unless a request of that
    /// length has been answered since.
    private var unansweredBytes: [Int] = []
    /// When to try the servers again, whose limit may have been raised; nil before the first refusal.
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

    /// Returns the reason to refuse a request, or nil to send it. Refusals last for `duration` from
    /// the first one, so that even a slow retry loop gets one.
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
