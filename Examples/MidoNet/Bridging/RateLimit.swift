/// Admits a burst of events, and then one in each interval.
struct RateLimit {
    let burst: Int
    let interval: Duration
    /// When the whole burst is available again.
    var restoredAt: ContinuousClock.Instant?

    /// - Parameter countsRefusal: if true, a storm gets nothing more until it pauses for an interval.
    mutating func admits(at now: ContinuousClock.Instant, countsRefusal: Bool = false) -> Bool {
        let next = max(restoredAt ?? now, now) + interval
        let exhausted = now + interval * burst
        if next <= exhausted || countsRefusal { restoredAt = min(next, exhausted) }
        return next <= exhausted
    }
}
