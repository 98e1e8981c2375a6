import AviaryClient

#if ServiceLifecycle
    import ServiceLifecycle
#endif

extension ZooKeeper {
    /// Runs `work` as a user of the session: a shutdown cancels it, and waits for it.
    ///
    /// - Throws: the error of `work`, or `.closed` if a shutdown has refused or cancelled it.
    func using<Value: Sendable>(_ path: Path, _ work: @escaping @Sendable () async throws -> Value)
        async throws -> Value
    {
        let stop = OneShotEvent()
        do {
            let user = try users.enter("\(path)") { stop.signal() }
            defer { users.leave(user) }
            return try await cancelling(on: stop, work)
        } catch
            where users.isStopping
            && (error.isCancellation || (error as? ClientError)?.code == .closed)
        {
            throw Task.isCancelled ? CancellationError() : ClientError(.closed, path: path)
        }
    }

    /// Like `using`, for a body that runs while the session holds a node for it.
    ///
    /// - Throws: ``RecipeError/lockLost(_:)`` after a shutdown, as a lock does. The body may have
    ///   returned only because it was cancelled, so its result cannot be taken for complete.
    func holding<Value: Sendable>(
        _ path: Path, _ body: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        let result = await outcome { try await using(path, body) }
        // A task that is cancelled along with its session has lost nothing.
        if users.isStopping, !Task.isCancelled { throw RecipeError.lockLost(ClientError(.closed)) }
        return try result.get()
    }

    /// Like `within`, for a wait that a shutdown cancels.
    func waiting<Value: Sendable>(
        at path: Path, within timeout: Duration?,
        _ work: @escaping @Sendable (_ mayBlock: Bool) async throws -> Value,
        discard: @escaping @Sendable (Value) async throws -> Void = { _ in }
    ) async throws -> Value {
        try await using(path) { try await self.within(timeout, work, discard: discard) }
    }
}

/// Runs `work`, and cancels it when the event is signaled. The outcome is always that of `work`.
func cancelling<Value: Sendable>(
    on event: OneShotEvent, _ work: @escaping @Sendable () async throws -> Value
) async throws -> Value {
    try await withThrowingTaskGroup(of: Value?.self) { group in
        group.addTask { try await work() }
        group.addTask {
            await event.wait()
            return nil
        }
        while let outcome = try await group.next() {
            group.cancelAll()
            if let value = outcome { return value }
        }
        preconditionFailure("the work returns or throws")
    }
}

/// Runs `work`, and cancels it when the task's `ServiceGroup` shuts it down, which also signals `event`.
func cancellingOnGracefulShutdown<Value: Sendable>(
    signaling event: OneShotEvent = OneShotEvent(),
    _ work: @escaping @Sendable () async throws -> Value
) async throws -> Value {
    #if ServiceLifecycle
        try await withGracefulShutdownHandler {
            try await cancelling(on: event, work)
        } onGracefulShutdown: {
            event.signal()
        }
    #else
        try await work()
    #endif
}
