/// A participant that can be paused. When it resumes, it processes the queued work in order.
package final class Sleeper {
    /// When the pause ends.
    package private(set) var end: Int64 = 0
    private let timeline: Timeline
    private var backlog: [() -> Void] = []

    package init(_ timeline: Timeline) {
        self.timeline = timeline
    }

    package var isAsleep: Bool { end > timeline.now }

    package func sleep(until end: Int64) {
        self.end = max(self.end, end)
        timeline.schedule(at: end) { self.wake() }
    }

    /// Runs `body` now, or when the pause ends.
    package func whenAwake(_ body: @escaping () -> Void) {
        if isAsleep || !backlog.isEmpty { backlog.append(body) } else { body() }
    }

    private func wake() {
        if isAsleep { return }
        let due = backlog
        backlog = []
        for body in due { body() }
    }
}
