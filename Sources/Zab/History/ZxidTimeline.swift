import AviaryWire
import DequeModule

/// Records the last zxid in the log at each recent heartbeat, to measure lag. A disk or learner
/// that has not reached the zxid recorded N milliseconds ago is at least N milliseconds behind.
struct ZxidTimeline: Sendable {
    private var samples: Deque<(zxid: Zxid, time: Instant)> = []

    /// - Parameter horizon: how long samples are kept for `position`, in milliseconds.
    mutating func record(_ zxid: Zxid, at now: Instant, horizon: Int64) {
        if zxid != samples.last?.zxid { samples.append((zxid, now)) }
        while samples.count > 1, samples[1].time.adding(milliseconds: horizon) <= now {
            samples.removeFirst()
        }
    }

    var latest: Zxid { samples.last?.zxid ?? .none }

    /// The log's position `milliseconds` before `now`; `none` if the timeline began later.
    func position(_ milliseconds: Int64, before now: Instant) -> Zxid {
        samples.last { $0.time.adding(milliseconds: milliseconds) <= now }?.zxid ?? .none
    }
}
