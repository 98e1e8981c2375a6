package import AviaryCore

/// What is to happen, and chance: what a simulation draws from its one seed.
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

    /// At one time, things happen in the order in which they were scheduled.
    package func schedule(at time: Int64, _ body: @escaping () -> Void) {
        agenda.add(body, at: max(now, time))
    }

    /// When the next thing happens; nil if nothing will.
    package var next: Int64? { agenda.firstTime }

    /// Lets the next thing happen, and time pass until then.
    package func happen() {
        guard let (time, body) = agenda.next() else { return }
        now = max(now, time)
        body()
    }

    /// Drops all scheduled events, and whatever they keep alive.
    package func clear() { agenda = Agenda() }

    /// Time passes without anything happening.
    package func pass(_ microseconds: Int64) { now += microseconds }
}
