import AviaryWire
import DequeModule

/// A FIFO queue of ascending zxids. They are kept as ranges, usually one for each epoch, so that a
/// whole run is added or removed in O(1).
struct ZxidQueue: Sendable {
    private var ranges: Deque<ClosedRange<Zxid>> = []

    var isEmpty: Bool { ranges.isEmpty }
    var first: Zxid? { ranges.first?.lowerBound }
    var last: Zxid? { ranges.last?.upperBound }

    mutating func append(zxidsOf run: ProposalRun) {
        if let previous = ranges.last, run.first.comes(1, after: previous.upperBound) {
            ranges[ranges.count - 1] = previous.lowerBound...run.last
        } else {
            ranges.append(run.first...run.last)
        }
    }

    /// Removes the leading zxids that are consecutive, up to `end` at most.
    ///
    /// - Returns: nil if the queue has no zxid at or before `end`.
    @discardableResult
    mutating func popRange(upTo end: Zxid) -> (first: Zxid, count: Int)? {
        guard let range = ranges.first, range.lowerBound <= end else { return nil }
        if end < range.upperBound {
            ranges[0] = end.next...range.upperBound
        } else {
            ranges.removeFirst()
        }
        let last = min(end, range.upperBound)
        return (range.lowerBound, Int(last.rawValue - range.lowerBound.rawValue) + 1)
    }

    mutating func removeAll() { ranges.removeAll() }
}
