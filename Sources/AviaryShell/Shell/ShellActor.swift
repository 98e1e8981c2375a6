import NIOCore
import NIOPosix

/// The actor on which the whole shell runs. It shares the client's I/O thread.
///
/// Its queue preserves the client's delivery order, so an event that arrived before a reply is
/// printed first. It also lets a single command run without waking a second thread.
@globalActor
actor ShellActor {
    static let shared = ShellActor()
    static let eventLoops = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    private static let loop = eventLoops.next()
    private static let executor = loop.executor

    nonisolated var unownedExecutor: UnownedSerialExecutor {
        // The executor lives as long as the program.
        unsafe Self.executor.asUnownedSerialExecutor()
    }

    /// Runs `body` on this actor. Nonisolated functions that `body` awaits run on the same thread.
    static func run<Result: Sendable>(
        _ body: @ShellActor @Sendable () async -> Result
    ) async -> Result {
        await withTaskExecutorPreference(LoopTaskExecutor(loop)) { await body() }
    }
}

/// Runs jobs on an event loop in FIFO order.
private final class LoopTaskExecutor: TaskExecutor {
    private let loop: any EventLoop

    init(_ loop: any EventLoop) {
        self.loop = loop
    }

    func enqueue(_ job: consuming ExecutorJob) {
        // The job runs exactly once, and its task keeps this executor alive.
        let job = UnownedJob(job)
        let executor = unsafe asUnownedTaskExecutor()
        loop.execute { unsafe job.runSynchronously(on: executor) }
    }
}
