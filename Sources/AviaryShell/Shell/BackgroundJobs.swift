import AviarySystem

/// Background work, such as printing watch events, in a task group that ends with the shell.
@ShellActor
final class BackgroundJobs {
    typealias Job = @ShellActor @Sendable () async -> Void

    private let jobs: AsyncStream<Job>
    private let continuation: AsyncStream<Job>.Continuation

    nonisolated init() {
        (jobs, continuation) = AsyncStream.makeStream(of: Job.self)
    }

    func start(_ job: @escaping Job) { continuation.yield(job) }

    /// Runs started jobs until `body` returns, then cancels them.
    func run<Result: Sendable>(
        while body: @ShellActor @Sendable () async -> Result
    ) async -> Result {
        async let runner: Void = runJobs()
        let result = await body()
        continuation.finish()
        await runner
        return result
    }

    private func runJobs() async {
        await withDiscardingTaskGroup { group in
            // Pass the job itself, so that it starts directly on the actor. An extra executor hop
            // could reorder the jobs' events.
            for await job in jobs { group.addTask(operation: job) }
            group.cancelAll()
        }
    }
}
