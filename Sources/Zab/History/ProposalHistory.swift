package import AviaryWire
import DequeModule
import NIOCore

/// The last proposals of the log, in order, for learners that lack them.
///
/// It has no holes: a learner that is at its base or at any of its proposals is missing exactly the
/// proposals after that point. Source: ZKDatabase.committedLog, ZooKeeper 3.9.5, which has holes in
/// some versions (ZOOKEEPER-4925).
package struct ProposalHistory: Sendable {
    /// The zxid that immediately precedes the first proposal.
    package private(set) var base: Zxid
    private var proposals: Deque<Proposal> = []
    /// How many committed proposals are kept.
    private let limit: Int
    private let byteLimit: Int
    private(set) var byteCount = 0

    package init(base: Zxid, limit: Int, byteLimit: Int = .max) {
        self.base = base
        self.limit = limit
        self.byteLimit = byteLimit
    }

    package var count: Int { proposals.count }
    package var last: Zxid { proposals.last?.zxid ?? base }

    /// Whether the history exceeds its byte limit, although it is trimmed up to this zxid.
    func isFull(after zxid: Zxid) -> Bool { byteCount > byteLimit && base >= zxid }

    /// - Precondition: proposals are appended in zxid order.
    package mutating func append(_ proposal: Proposal) {
        precondition(proposal.zxid > last, "a history only grows at its end")
        if proposal.zxid.epoch == last.epoch && proposal.zxid != last.next {
            // There is a gap, across which no learner can be synchronized by DIFF.
            reset(to: proposal.zxid)
        } else {
            proposals.append(proposal)
            byteCount += proposal.bytes.readableBytes
        }
    }

    /// Drops the oldest committed proposals that exceed the limits.
    ///
    /// Drops an eighth of the limit at a time, so that most commits do no work here.
    package mutating func trim(committed: Zxid) {
        let surplus = limit / 8 + 1
        while proposals.count >= limit + surplus,
            proposals[limit + surplus - 1].zxid <= committed
        {
            removeFirst(surplus)
        }
        while byteCount > byteLimit, proposals[0].zxid <= committed { removeFirst(1) }
    }

    private mutating func removeFirst(_ count: Int) {
        for index in 0..<count { byteCount -= proposals[index].bytes.readableBytes }
        base = proposals[count - 1].zxid
        proposals.removeFirst(count)
    }

    package mutating func truncate(after zxid: Zxid) {
        if zxid < base {
            reset(to: zxid)
            return
        }
        while let last = proposals.last, last.zxid > zxid {
            byteCount -= proposals.removeLast().bytes.readableBytes
        }
    }

    package mutating func reset(to zxid: Zxid) {
        proposals.removeAll()
        byteCount = 0
        base = zxid
    }

    package func proposals(after start: Zxid, upTo end: Zxid) -> [Proposal] {
        Array(proposals[firstIndex(after: start)...].prefix { $0.zxid <= end })
    }

    /// The zxid at which the proposals after `start` add up to `byteCount` bytes; nil if the
    /// proposals up to `end` total less.
    func endOfBatch(after start: Zxid, upTo end: Zxid, byteCount: Int) -> Zxid? {
        proposals[firstIndex(after: start)...].lazy.prefix { $0.zxid <= end }
            .endOfBatch(byteCount: byteCount)
    }

    func hasProposals(after start: Zxid, upTo end: Zxid) -> Bool {
        let index = firstIndex(after: start)
        return index < proposals.count && proposals[index].zxid <= end
    }

    func forEach(after start: Zxid, upTo end: Zxid, _ body: (Proposal) -> Void) {
        var index = firstIndex(after: start)
        while index < proposals.count, proposals[index].zxid <= end {
            body(proposals[index])
            index += 1
        }
    }

    private func firstIndex(after start: Zxid) -> Int {
        var low = 0
        var high = proposals.count
        while low < high {
            let middle = (low + high) / 2
            if proposals[middle].zxid <= start { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
