/// Coalesces the commits in one socket read, so that the learner handles them as one message.
///
/// The commits are delivered after the proposals that arrived between and after them. That is safe,
/// because a commit refers only to earlier proposals.
package struct CommitRun: Sendable {
    private var first = Zxid.none
    private var count = 0

    package init() {}

    /// Delivers a message, or holds it back if it is a commit. Any message other than a proposal or
    /// a consecutive commit first flushes the commits held so far.
    package mutating func pass(_ message: LeaderMessage, _ deliver: (LeaderMessage) -> Void) {
        switch message {
        case .commit(let zxid, let more):
            if count > 0, zxid.comes(count, after: first) {
                count += more
            } else {
                end(deliver)
                first = zxid
                count = more
            }
        case .proposal: deliver(message)
        default:
            end(deliver)
            deliver(message)
        }
    }

    /// Delivers the commits that were held back. Call this at the end of each socket read.
    package mutating func end(_ deliver: (LeaderMessage) -> Void) {
        guard count > 0 else { return }
        deliver(.commit(first, count: count))
        count = 0
    }
}

extension LearnerMessage {
    /// Merges two consecutive ACKs; nil for other messages. An ACK with a counter of zero is never
    /// merged, because it does not acknowledge a proposal.
    package func joined(with next: LearnerMessage) -> LearnerMessage? {
        guard case .ack(let first, let count) = self, first.counter > 0,
            case .ack(let zxid, let more) = next, zxid.comes(count, after: first)
        else { return nil }
        return .ack(first, count: count + more)
    }
}
