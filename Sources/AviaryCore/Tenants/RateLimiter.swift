/// A token bucket with a one-second burst, stored as the time at which its balance returns to zero.
struct RateLimiter: Sendable {
    private static let nanosecondsPerMillisecond: Int64 = 1_000_000
    private static let burstMilliseconds: Int64 = 1000
    /// The limit on the bucket's debt, as the time needed to repay it. Any excess is discarded.
    private static let maximumDebtMilliseconds: Int64 = 60_000

    /// The allowed rate; 0 means no limit.
    private let perSecond: Int64
    private var readyAtNanoseconds = Int64.min

    init(perSecond: Int) { self.perSecond = Int64(perSecond) }

    /// When the balance returns to zero, in monotonic milliseconds.
    var readyAt: Int64 { readyAtNanoseconds / Self.nanosecondsPerMillisecond }

    mutating func take(_ tokens: Int, at now: Now) {
        if perSecond == 0 { return }
        let unit = Self.nanosecondsPerMillisecond
        let full = (now.monotonicMilliseconds - Self.burstMilliseconds) * unit
        let latest = (now.monotonicMilliseconds + Self.maximumDebtMilliseconds) * unit
        let cost = Int64(tokens) * 1000 * unit / perSecond
        readyAtNanoseconds = min(max(readyAtNanoseconds, full) + cost, latest)
    }
}
