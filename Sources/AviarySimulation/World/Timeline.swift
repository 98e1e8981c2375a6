package import AviaryCore

/// A simulation's clock, event queue and seeded random numbers.
package final class Timeline {
    /// In microseconds.
    package private(set) var now: Int64
    package var random: SeededRandom
    private var agenda = Agenda<() -> Void>()

    package init(seed: UInt64, start: Int64 = 1_000_000) {
        now = start
        random = SeededRandom(seed: seed &+ 1)
        for _ in 0..<8 { _ = random.next() }
    }

    package func below(_ limit: Int64) -> Int64 { Int64(random.below(max(1, Int(limit)))) }

    package func oneIn(_ count: Int64) -> Bool { below(count) == 0 }

    package func schedule(in delay: Int64, _ body: @escaping () -> Void) {
        schedule(at: now + delay, body)
    }

    /// Events with the same time run in the order in which they were scheduled.
    package func schedule(at time: Int64, _ body: @escaping () -> Void) {
        agenda.add(body, at: max(now, time))
    }

    /// The time of the next event; nil if there is none.
    package var next: Int64? { agenda.firstTime }

    /// Advances the time to the next event, and runs it.
    package func happen() {
        guard let (time, body) = agenda.next() else { return }
        now = max(now, time)
        body()
    }

    /// Drops all scheduled events, which releases the objects that they capture.
    package func clear() { agenda = Agenda() }

    /// Advances the time without running events.
    package func pass(_ microseconds: Int64) { now += microseconds }
}
