/// A transaction id: the leader's epoch in the high 32 bits, and a counter in the low 32.
public struct Zxid: Hashable, Comparable, Sendable, CustomStringConvertible {
    public var rawValue: Int64

    public init(_ rawValue: Int64) {
        self.rawValue = rawValue
    }

    public static let zero = Zxid(0)

    public var epoch: UInt32 { UInt32(truncatingIfNeeded: rawValue >> 32) }
    public var counter: UInt32 { UInt32(truncatingIfNeeded: rawValue) }
    public var next: Zxid { Zxid(rawValue &+ 1) }

    /// An epoch derived from the clock, for a new history that replaces an older one. Clients may
    /// have seen unknown epochs of the older history, so the new epoch must be higher than those.
    /// It counts ten-minute intervals since 2026, which grows faster than elections raise the
    /// epoch, and keeps zxids below 2^53 (exact as doubles) until 2065. If the older history is
    /// already beyond that range, the formula that produced such epochs is used instead: minutes
    /// since 2020.
    ///
    /// - Parameters:
    ///   - milliseconds: the current time, since 1970.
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

    /// The zxid in hexadecimal, as in file names: no prefix, no leading zeros.
    public var hexadecimal: String { String(UInt64(bitPattern: rawValue), radix: 16) }

    // MARK: Order within and across epochs

    package init(epoch: Int64) { self.init(epoch << 32) }

    /// Whether the counter is 0. No transaction has such a zxid; it represents everything before
    /// its epoch.
    package var beginsEpoch: Bool { counter == 0 }

    /// The value that this zxid must have to follow `last` without a gap: the next counter value,
    /// or counter 1 of a later epoch.
    package func successor(of last: Zxid) -> Zxid {
        // A standalone Apache server starts no new epoch; its counter just carries into the epoch
        // bits.
        epoch == last.epoch || self == last.next ? last.next : Zxid(epoch: Int64(epoch)).next
    }

    /// Whether a learner whose last zxid is `last` accepts this one next. Leaders never propose a
    /// counter of 0, although a standalone Apache server may have logged one.
    package func follows(_ last: Zxid) -> Bool { counter > 0 && self == successor(of: last) }

    /// Whether this is `count` transactions after `first`, in the same epoch.
    package func comes(_ count: Int, after first: Zxid) -> Bool {
        epoch == first.epoch && rawValue - first.rawValue == Int64(count)
    }

    /// The last of `count` consecutive zxids that start with this one.
    package func last(of count: Int) -> Zxid { Zxid(rawValue + Int64(count - 1)) }

    // MARK: Special values in quorum packets

    /// Marks a packet that has no zxid.
    package static let none = Zxid(-1)
    /// A last zxid that a learner reports to make any leader send a snapshot. Unlike a learner that
    /// reports `none`, this learner still counts towards the quorum.
    package static let beforeAll = Zxid(-2)

    /// The zxid of the ping for `LeaderMessage.confirm`, and of its answer.
    package init(round: Int64) { self.init(.min + round) }

    /// The confirmation round that this zxid encodes; nil for any other zxid.
    package var round: Int64? { self < .beforeAll ? rawValue - .min : nil }
}
