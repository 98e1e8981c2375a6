package import NIOCore
import NIOPosix

private typealias YieldedTasks = NIOLoopBoundBox<[() -> Void]>

/// Set on a loop's thread while yielded tasks are waiting or running.
private let yieldedTasks = ThreadSpecificVariable<YieldedTasks>()
private let pollingPause = TimeAmount.microseconds(20)

extension EventLoop {
    /// Lets the loop poll its sockets, and then runs `task`. Call on the loop, between the slices
    /// of long work.
    ///
    /// NIO polls only when no task is due, so all yielded tasks share one pause. If each had its
    /// own, one job's pause would elapse during another's slice, and the two would starve the
    /// sockets.
    package func yield(then task: @escaping () -> Void) {
        if let waiting = yieldedTasks.currentValue { return waiting.value.append(task) }
        let waiting = YieldedTasks([task], eventLoop: self)
        yieldedTasks.currentValue = waiting
        pause(before: waiting)
    }

    private func pause(before waiting: YieldedTasks) {
        // Start the pause after the immediate tasks that the slices have queued, or it could elapse
        // while they run.
        execute {
            let scheduled = self.scheduleTask(in: pollingPause) { self.resume(waiting) }
            // The task fails when the loop shuts down.
            scheduled.futureResult.whenFailure { _ in yieldedTasks.currentValue = nil }
        }
    }

    private func resume(_ waiting: YieldedTasks) {
        for task in exchange(&waiting.value, with: []) { task() }
        if waiting.value.isEmpty { yieldedTasks.currentValue = nil } else { pause(before: waiting) }
    }
}
