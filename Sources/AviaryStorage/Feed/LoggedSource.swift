import AviaryCore
import AviaryWire

/// A recent state of a member that is entirely in its log.
///
/// Under load the tree may always be ahead of the log, so a stream would never reach the member's
/// present state. It reads up to an earlier one instead, as soon as the disk has that.
struct LoggedSource: Sendable {
    typealias Sample = (source: FeedSource, time: Now)

    /// Beyond this lag, a reader is better served by another member.
    private static let maximumLagMilliseconds: Int64 = 3000

    private(set) var latest: Sample?
    /// The state that replaces `latest` once the log has it.
    private var awaited: Sample?

    /// Whether `advance` would change nothing.
    func isWaiting(with source: FeedSource) -> Bool {
        awaited.map { source.logged < $0.source.applied } ?? false
    }

    /// - Parameter source: from the same period of service as in earlier calls.
    mutating func advance(to source: FeedSource, at now: Now) throws(FeedError) {
        if let awaited, isWaiting(with: source) {
            let lag = now.monotonicMilliseconds - awaited.time.monotonicMilliseconds
            if lag > Self.maximumLagMilliseconds { throw FeedReader.diskLags }
        } else if source.logged >= source.applied {
            (latest, awaited) = ((source, now), nil)
        } else if var reached = exchange(&awaited, with: (source, now)) {
            reached.source.logged = reached.source.applied
            latest = reached
        }
    }
}
