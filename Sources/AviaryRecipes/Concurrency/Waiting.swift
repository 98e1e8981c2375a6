import AviaryClient

/// Sleeps until `end` or cancellation. The caller must check for cancellation.
func sleep(until end: ContinuousClock.Instant) async {
    do {
        try await Task.sleep(until: end, clock: .continuous)
    } catch {
        return
    }
}

/// Captures an error, so that cleanup can run before it is rethrown.
func outcome<Value>(of work: () async throws -> Value) async -> Result<Value, any Error> {
    do {
        return .success(try await work())
    } catch {
        return .failure(error)
    }
}

/// Runs both closures concurrently, returns the result of the first to finish, and cancels the
/// other.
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
    /// How long after its timeout a call keeps waiting for the server to answer.
    private static let timeoutGrace = Duration.milliseconds(500)
    /// Longer timeouts could overflow the clock, and are treated as unlimited.
    static let maximumTimeout = Duration.seconds(Int32.max)

    /// Runs `work`, and cancels it when the timeout elapses. If no server responds, the cleanup
    /// continues in the background.
    ///
    /// - Parameters:
    ///   - timeout: nil for no limit. With zero, `work` gets `mayBlock: false`, and times out only
    ///     if the connection is lost.
    ///   - work: must clean up after itself when it throws.
    ///   - discard: undoes `work` if it succeeds too late.
    /// - Throws: ``RecipeError/timedOut``, a `CancellationError`, or the error of `work`.
    func within<Value: Sendable>(
        _ timeout: Duration?, _ work: @escaping @Sendable (_ mayBlock: Bool) async throws -> Value,
        discard: @escaping @Sendable (Value) async throws -> Void = { _ in }
    ) async throws -> Value {
        guard let timeout, timeout < Self.maximumTimeout else {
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
        // The session has ended; give `work` time to report why.
        await sleep(until: .now + Self.timeoutGrace)
    }

    /// Returns the first value of `updates`, or throws if the request timeout elapses first. Since that
    /// takes many round trips, prompt replies extend the wait, up to the session timeout.
    func first<Value>(of updates: Updates<Value>) async throws -> Value {
        let read: @Sendable () async throws -> Value = {
            for try await value in updates { return value }
            throw ClientError.ofEnd
        }
        guard let requestTimeout = configuration.requestTimeout,
            requestTimeout < Self.maximumTimeout
        else { return try await read() }
        return try await race(read) {
            let limit = ContinuousClock.now + self.negotiatedTimeout
            try await Task.sleep(for: requestTimeout, clock: .continuous)
            while case let left = requestTimeout - self.timeSincePromptReply, left > .zero,
                .now < limit
            {
                try await Task.sleep(for: left, clock: .continuous)
            }
            throw ClientError(.timedOut)
        }
    }
}

extension Error {
    var isCancellation: Bool {
        self is CancellationError || (self as? ClientError)?.code == .cancelled
    }
}
