import AviaryClient

/// Runs `body` and, beside it, what it stands on. When that fails, `body` is cancelled, and what
/// failed is thrown once it has ended.
///
/// - Parameter ground: returns only when it is cancelled.
func supervised<Result: Sendable>(
    _ body: @escaping @Sendable () async throws -> Result,
    by ground: @escaping @Sendable () async throws -> Void
) async throws -> Result {
    try await withThrowingTaskGroup(of: Result?.self) { group in
        group.addTask { try await body() }
        group.addTask {
            try await ground()
            return nil
        }
        defer { group.cancelAll() }
        while let outcome = try await group.next() {
            if let result = outcome { return result }
        }
        throw CancellationError()
    }
}

/// Does what must be done also in a task that is cancelled.
func shielded<Value: Sendable, Failure>(
    _ body: @escaping @Sendable () async throws(Failure) -> Value
) async throws(Failure) -> Value {
    try await Task { () -> Result<Value, Failure> in
        do throws(Failure) {
            return .success(try await body())
        } catch {
            return .failure(error)
        }
    }.value.get()
}

extension ZooKeeper {
    /// Returns when the task is cancelled.
    ///
    /// - Throws: why the session is over, once it is.
    func untilSessionEnds() async throws(ClientError) {
        for await state in states where state.isFinal {
            throw ClientError(state == .expired ? .sessionExpired : .closed)
        }
    }
}
