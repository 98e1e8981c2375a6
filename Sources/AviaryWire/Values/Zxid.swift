/// A transaction's number: the leader's epoch in the high 32 bits, a counter in the low 32.
public struct Zxid: Hashable, Comparable, Sendable, CustomStringConvertible {
    public var rawValue: Int64

    public init(_ rawValue: Int64) {
        self.rawValue = rawValue
    }

    public static let zero = Zxid(0)

    public var epoch: UInt32 { UInt32(truncatingIfNeeded: rawValue >> 32) }
    public var counter: UInt32 { UInt32(truncatingIfNeeded: rawValue) }
    public var next: Zxid { Zxid(rawValue &+ 1) }

    /// The epoch for a new history whose clients may have seen an older one, nobody knows how much of
    /// it. It rises every ten minutes from 2026 on, which elections do not keep up with, and keeps zxids below
    /// 2^53, exact as doubles, until 2065. A history that is beyond that range already keeps the clock that took
    /// it there: the minutes since 2020.
    ///
    /// - Parameters:
    ///   - milliseconds: the time, since 1970 began.
    ///   - known: the highest epoch that the older history is known to have reached.
    package static func epochByClock(
        atMilliseconds milliseconds: Int64, after known: Int64 = 0
    ) -> Int64 {
        let epoch =
            known < 1 << 21
            ? (milliseconds - 1_767_225_600_000) / 600_000
            : (milliseconds - 1_577_836_800_000) / 60_000
        return min(max(1, epoch), Int64(Int32.max / 2))
    }

    public static func < (left: Zxid, right: Zxid) -> Bool { left.rawValue < right.rawValue }

    public var description: String { "0x" + hexadecimal }

    /// As in file names: no prefix, no leading zeros.
    public var hexadecimal: String { String(UInt64(bitPattern: rawValue), radix: 16) }

    // MARK: Order within and across epochs

    package init(epoch: Int64) { self.init(epoch << 32) }

    /// No transaction has this zxid: it stands for all that came before its epoch.
    package var beginsEpoch: Bool { counter == 0 }

    /// What has to be here if it follows another without a gap: the next one, or the first of a later
    /// epoch, which has the counter 1.
    package func successor(of last: Zxid) -> Zxid {
        // A standalone server of Apache's begins no epoch, and counts on when the counter is used up.
        epoch == last.epoch || self == last.next ? last.next : Zxid(epoch: Int64(epoch)).next
    }

    /// Whether a learner that has a transaction takes this one next. No leader proposes one with a
    /// counter of 0, which a standalone server of Apache's may have logged.
    package func follows(_ last: Zxid) -> Bool { counter > 0 && self == successor(of: last) }

    /// Whether this is so many further in the same epoch.
    package func comes(_ count: Int, after first: Zxid) -> Bool {
        epoch == first.epoch && rawValue - first.rawValue == Int64(count)
    }

    /// The last of so many in a row.
    package func last(of count: Int) -> Zxid { Zxid(rawValue + Int64(count - 1)) }

    // MARK: Special values in quorum packets

    /// Where a packet has no zxid.
    package static let none = Zxid(-1)
    /// As the end of a learner's log, it makes any leader send a snapshot. Unlike `none`, the learner still
    /// counts towards the quorum.
    package static let beforeAll = Zxid(-2)

    /// The zxid of the ping for `LeaderMessage.confirm`, and of its answer.
    package init(round: Int64) { self.init(.min + round) }

    /// Nil unless this zxid stands for a confirmation round.
    package var round: Int64? { self < .beforeAll ? rawValue - .min : nil }
}
