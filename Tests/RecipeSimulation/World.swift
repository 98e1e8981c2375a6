import AviarySimulation
import CSeededProcess

/// Runs all tasks and event loops of this process on one thread, in an order that a seed decides, and in
/// the time that they believe in.
///
/// One world at a time. What belongs to one that is over is never run again.
final class World: @unchecked Sendable {
    private enum Ready {
        case job(aviary_work, UnsafeMutableRawPointer?)
        /// The next task of a loop, which keeps their order.
        case loop(SimulatedLoop)
    }

    /// Where the jobs of tasks come in. There is one thread.
    nonisolated(unsafe) private static var current: World?

    let timeline: Timeline
    /// Changes with everything that happens, and when.
    private(set) var trace: UInt64 = 0
    private var ready: [Ready] = []

    init(seed: UInt64) {
        timeline = Timeline(seed: seed)
        aviary_set_chance(seed)
        showTime()
        Self.current = self
        aviary_take_jobs(
            { work, context in
                guard let work else { return }
                World.current?.ready.append(.job(work, context))
            },
            { work, context, due in
                guard let work, let world = World.current, due < .max else { return }
                world.timeline.schedule(at: (due + 999) / 1000) {
                    world.ready.append(.job(work, context))
                }
            })
    }

    func isReady(_ loop: SimulatedLoop) { ready.append(.loop(loop)) }

    private func showTime() { aviary_set_time(timeline.now * 1000) }

    /// Lets one thing happen: something that is ready, or what time brings.
    ///
    /// - Returns: false if nothing will ever happen again.
    func turn() -> Bool {
        let isDue = timeline.next.map { $0 <= timeline.now } ?? false
        if ready.isEmpty || isDue && timeline.oneIn(2) {
            if timeline.next == nil { return false }
            timeline.happen()
            showTime()
        } else {
            runOne()
        }
        trace = (trace ^ UInt64(timeline.now)) &* 0x100_0000_01b3 ^ UInt64(ready.count)
        return true
    }

    private func runOne() {
        let index = timeline.random.below(ready.count)
        ready.swapAt(index, ready.count - 1)
        switch ready.removeLast() {
        case .job(let work, let context): work(context)
        case .loop(let loop): loop.runNext()
        }
        timeline.pass(timeline.below(20))
        showTime()
    }
}
