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
}
