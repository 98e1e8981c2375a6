package import AviaryWire
import DequeModule
import NIOCore

/// The last proposals of the log, in order, for learners that lack them.
///
/// It has no holes: a learner that is at its base or at any of its proposals is missing exactly the
/// proposals after that point. Source: ZKDatabase.committedLog, ZooKeeper 3.9.5, which has holes in
/// some versions (ZOOKEEPER-4925).
package struct ProposalHistory: Sendable {
    private struct Numbered: Sendable {
        var run: ProposalRun
        /// How many proposals the history has had up to the end of this run, including trimmed ones.
        var end: Int
    }

    /// The zxid that immediately precedes the first proposal.
    package private(set) var base: Zxid
    /// No run is empty.
    private var runs: Deque<Numbered> = []
    private var trimmedCount = 0
    /// How many committed proposals are kept.
    private let limit: Int
    private let byteLimit: Int
    /// The number of proposals.
    package private(set) var count = 0
    private(set) var byteCount = 0

    package init(base: Zxid, limit: Int, byteLimit: Int = .max) {
        self.base = base
        self.limit = limit
        self.byteLimit = byteLimit
    }

    package var last: Zxid { runs.last?.run.last ?? base }

    /// Whether the history exceeds its byte limit, although it is trimmed up to this zxid.
    func isFull(after zxid: Zxid) -> Bool { byteCount > byteLimit && base >= zxid }

    // MARK: Changing

    /// - Precondition: runs are appended in zxid order.
    package mutating func append(_ run: ProposalRun) {
        let last = last
        precondition(run.first > last, "a history only grows at its end")
        count += run.count
        byteCount += run.byteCount
        runs.append(Numbered(run: run, end: trimmedCount + count))

        // No learner can be synchronized by DIFF across a gap, so the history begins after it.
        let followsGap = run.first.epoch == last.epoch && run.first != last.next
        if followsGap { removeFirst(count - run.count + 1) }
    }

    /// Drops the oldest committed proposals that exceed the limits.
    ///
    /// Drops an eighth of the limit at a time, so that most commits do no work here.
    package mutating func trim(committed: Zxid) {
        let surplus = limit / 8 + 1
        if count >= limit + surplus {
            let excess = count(upTo: committed) - limit
            if excess >= surplus { removeFirst(excess - excess % surplus) }
        }
        while byteCount > byteLimit, runs[0].run.first <= committed { removeFirst(1) }
    }

    private mutating func removeFirst(_ number: Int) {
        count -= number
        trimmedCount += number
        var left = number
        while left > 0 {
            let removed =
                runs[0].run.count <= left ? runs.removeFirst().run : runs[0].run.removeFirst(left)
            left -= removed.count
            byteCount -= removed.byteCount
            base = removed.last
        }
    }

    package mutating func truncate(after zxid: Zxid) {
        if zxid < base { return reset(to: zxid) }
        while last > zxid {
            var run = runs.removeLast().run
            count -= run.count
            byteCount -= run.byteCount

            // The cut may fall inside this run.
            let kept = run.removeFirst(run.count(upTo: zxid))
            if !kept.isEmpty { append(kept) }
        }
    }

    package mutating func reset(to zxid: Zxid) {
        runs.removeAll()
        count = 0
        byteCount = 0
        base = zxid
    }

    // MARK: Reading

    package func proposals(after start: Zxid, upTo end: Zxid) -> [Proposal] {
        var proposals: [Proposal] = []
        forEachRun(after: start, upTo: end) { proposals += $0 }
        return proposals
    }

    /// The zxid at which the proposals after `start` add up to `byteCount` bytes; nil if the
    /// proposals up to `end` total less.
    func endOfBatch(after start: Zxid, upTo end: Zxid, byteCount: Int) -> Zxid? {
        var left = byteCount
        for index in firstIndex(after: start)..<runs.count {
            let part = runs[index].run.part(after: start, upTo: end)
            if part.isEmpty { break }
            if part.byteCount >= left { return part.endOfBatch(byteCount: left) }
            left -= part.byteCount
        }
        return nil
    }

    func hasProposals(after start: Zxid, upTo end: Zxid) -> Bool {
        count(upTo: end) > count(upTo: start)
    }

    /// Visits the runs in a range of zxids, the first and the last of them cut to fit.
    func forEachRun(after start: Zxid, upTo end: Zxid, _ body: (ProposalRun) -> Void) {
        for index in firstIndex(after: start)..<runs.count {
            let part = runs[index].run.part(after: start, upTo: end)
            if part.isEmpty { return }
            body(part)
        }
    }

    private func count(upTo zxid: Zxid) -> Int {
        let index = firstIndex(after: zxid)
        if index == runs.count { return count }
        let numbered = runs[index]
        return numbered.end - trimmedCount - numbered.run.count + numbered.run.count(upTo: zxid)
    }

    /// The first run that has a proposal after `start`.
    private func firstIndex(after start: Zxid) -> Int {
        runs.partitioningIndex { $0.run.last > start }
    }
}

extension Sequence<Proposal> {
    /// The zxid at which the proposals' cumulative size reaches `byteCount`; nil if their total is
    /// smaller.
    func endOfBatch(byteCount: Int) -> Zxid? {
        var left = byteCount
        for proposal in self {
            left -= proposal.bytes.readableBytes
            if left <= 0 { return proposal.zxid }
        }
        return nil
    }
}
