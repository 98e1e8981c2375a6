import AviaryClient

/// Until the end, or until the task is cancelled, which is for the caller to see.
func sleep(until end: ContinuousClock.Instant) async {
    do {
        try await Task.sleep(until: end, clock: .continuous)
    } catch {
        return
    }
}

/// For what has to be done before an error goes on its way.
func outcome<Value>(of work: () async throws -> Value) async -> Result<Value, any Error> {
    do {
        return .success(try await work())
    } catch {
        return .failure(error)
    }
}

/// The result of whichever ends first. The other is cancelled.
func race<Value: Sendable>(
    _ one: @escaping @Sendable () async throws -> Value,
    against other: @escaping @Sendable () async throws -> Value
) async throws -> Value {
    try await withThrowingTaskGroup(of: Value.self) { group in
        group.addTask { try await one() }
        group.addTask { try await other() }
        defer { group.cancelAll() }
        guard let value = try await group.next() else {
            preconditionFailure("the group has two tasks")
        }
        return value
    }
}

extension ZooKeeper {
    /// How long a call waits for a server after its time is up.
    private static let timeoutGrace = Duration.milliseconds(500)
    /// Longer ones mean no limit, and could overflow the clock.
    private static let longestTimeout = Duration.seconds(Int32.max)

    /// Does `work` in the time given, and cancels it then. If no server answers, it cleans up in the background.
    ///
    /// - Parameters:
    ///   - timeout: nil for no limit. With zero, `work` is told not to wait for others, and the time is up when the
    ///     connection is lost.
    ///   - work: leaves nothing behind when it throws.
    ///   - discard: undoes `work` if it succeeds too late.
    /// - Throws: ``RecipeError/timedOut``, a `CancellationError`, or what `work` throws.
    func within<Value: Sendable>(
        _ timeout: Duration?, _ work: @escaping @Sendable (_ mayBlock: Bool) async throws -> Value,
        discard: @escaping @Sendable (Value) async throws -> Void = { _ in }
    ) async throws -> Value {
        guard let timeout, timeout < Self.longestTimeout else {
            do {
                return try await work(true)
            } catch {
                throw error.isCancellation ? CancellationError() : error
            }
        }
        let (wakeUp, end) = (OneShotEvent(), OneShotEvent())
        let task = Task {
            defer {
                end.signal()
                wakeUp.signal()
            }
            return try await work(timeout > .zero)
        }
        let timer = Task {
            await untilTimeIsUp(timeout)
            task.cancel()
            if state.isConnected { await sleep(until: .now + Self.timeoutGrace) }
            wakeUp.signal()
        }
        defer { timer.cancel() }
        await withTaskCancellationHandler {
            await wakeUp.waitIgnoringCancellation()
        } onCancel: {
            task.cancel()
        }
        if end.isSignaled {
            let result = await task.result
            guard case .failure(let error) = result, error.isCancellation else {
                return try result.get()
            }
        } else {
            Task { try await discard(task.value) }
        }
        throw Task.isCancelled ? CancellationError() : RecipeError.timedOut
    }

    private func untilTimeIsUp(_ timeout: Duration) async {
        if timeout > .zero { return await sleep(until: .now + timeout) }
        for await change in states where change == .suspended {
            await sleep(until: .now + Self.timeoutGrace)
            if state == .suspended { return }
        }
        // The session is over, and the work is about to report why.
        await sleep(until: .now + Self.timeoutGrace)
    }

    /// The first value, within the request timeout.
    func first<Value>(of updates: Updates<Value>) async throws -> Value {
        let read: @Sendable () async throws -> Value = {
            for try await value in updates { return value }
            throw ClientError.ofEnd
        }
        guard let requestTimeout = configuration.requestTimeout,
            requestTimeout < Self.longestTimeout
        else { return try await read() }
        return try await race(read) {
            try await Task.sleep(for: requestTimeout, clock: .continuous)
            throw ClientError(.timedOut)
        }
    }
}

extension Error {
    fileprivate var isCancellation: Bool {
        self is CancellationError || (self as? ClientError)?.code == .cancelled
    }
}
