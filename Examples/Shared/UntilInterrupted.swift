import Dispatch
import Glibc
import Synchronization

/// Runs `body` until it ends, or Ctrl-C or `kill` cancel it: so what it has at the ensemble is gone at
/// once.
public func untilInterrupted(_ body: @escaping @Sendable () async throws -> Void) async throws {
    let work = Task { try await body() }
    let sources = [SIGINT, SIGTERM].map { number in
        signal(number, SIG_IGN)
        let source = DispatchSource.makeSignalSource(signal: number, queue: .global())
        source.setEventHandler { work.cancel() }
        source.resume()
        return source
    }
    let outcome = await work.result
    for source in sources { source.cancel() }
    if !work.isCancelled { try outcome.get() }
}

/// Like `untilInterrupted`, for a command that has failed unless `body` completes.
public func unlessInterrupted(_ body: @escaping @Sendable () async throws -> Void) async throws {
    let isDone = Mutex(false)
    try await untilInterrupted {
        try await body()
        isDone.withLock { $0 = true }
    }
    guard isDone.withLock({ $0 }) else { throw Interruption() }
}

private struct Interruption: Error, CustomStringConvertible {
    let description = "interrupted; the outcome is unknown"
}
