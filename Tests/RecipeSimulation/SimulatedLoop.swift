import DequeModule
import Dispatch
import NIOCore

/// An event loop whose turns and timers a `World` decides.
final class SimulatedLoop: EventLoop, @unchecked Sendable {
    private let world: World
    private var tasks: Deque<() -> Void> = []
    private(set) var inEventLoop = false

    init(_ world: World) {
        self.world = world
    }

    func execute(_ task: @escaping @Sendable () -> Void) { add(task) }

    func add(_ task: @escaping () -> Void) {
        tasks.append(task)
        world.isReady(self)
    }

    func runNext() {
        guard let task = tasks.popFirst() else { return }
        inEventLoop = true
        task()
        inEventLoop = false
    }

    func submit<T>(_ task: @escaping @Sendable () throws -> T) -> EventLoopFuture<T> {
        let promise = makePromise(of: T.self)
        add { promise.assumeIsolated().completeWith(Result { try task() }) }
        return promise.futureResult
    }

    func scheduleTask<T>(
        deadline: NIODeadline, _ task: @escaping @Sendable () throws -> T
    ) -> Scheduled<T> {
        let promise = makePromise(of: T.self)
        let timer = Timer(promise)
        let due = (Int64(clamping: deadline.uptimeNanoseconds) / 1000).addingReportingOverflow(1)
        if !due.overflow {
            world.timeline.schedule(at: due.partialValue) {
                if timer.promise == nil { return }
                self.add {
                    timer.promise.take()?.assumeIsolated().completeWith(Result { try task() })
                }
            }
        }
        return Scheduled(promise: promise) { timer.promise = nil }
    }

    func scheduleTask<T>(
        in delay: TimeAmount, _ task: @escaping @Sendable () throws -> T
    ) -> Scheduled<T> {
        scheduleTask(deadline: now + delay, task)
    }

    func shutdownGracefully(
        queue: DispatchQueue, _ callback: @escaping @Sendable ((any Error)?) -> Void
    ) {
        callback(nil)
    }

    private final class Timer<Value>: @unchecked Sendable {
        /// Nil once the timer has fired or is cancelled.
        var promise: EventLoopPromise<Value>?

        init(_ promise: EventLoopPromise<Value>) { self.promise = promise }

        // A trial ends with timers pending, and a debug build of NIO traps on a dropped promise.
        deinit { promise?.fail(EventLoopError.shutdown) }
    }
}
