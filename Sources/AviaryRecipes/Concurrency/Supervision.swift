import AviaryClient

/// Runs `body` concurrently with a supervisor. If the supervisor throws, `body` is cancelled, and
/// the error is rethrown once `body` has ended.
///
/// - Parameter ground: the supervisor, which returns only when it is cancelled.
func supervised<Result: Sendable>(
    _ body: @escaping @Sendable () async throws -> Result,
    by ground: @escaping @Sendable () async throws -> Void
) async throws -> Result {
    try await supervised(body, byAll: [ground])
}

/// Like `supervised(_:by:)`, with several supervisors. `body` is cancelled as soon as one of them
/// throws, without waiting for the others to end.
func supervised<Result: Sendable>(
    _ body: @escaping @Sendable () async throws -> Result,
    byAll grounds: [@Sendable () async throws -> Void]
) async throws -> Result {
    try await withThrowingTaskGroup(of: Result?.self) { group in
        group.addTask { try await body() }
        for ground in grounds {
            group.addTask {
                do {
                    try await ground()
                } catch let error as ClientError where error.code == .cancelled {
                    // The body is cancelled too, and may still return a result.
                    guard Task.isCancelled else { throw error }
                }
                return nil
            }
        }
        defer { group.cancelAll() }
        while let outcome = try await group.next() {
            if let result = outcome { return result }
        }
        throw CancellationError()
    }
}

/// Runs a body whose return will be taken to mean that its work is complete.
///
/// - Throws: a `CancellationError` if the body returns in a cancelled task. A `for await` loop ends
///   without an error when it is cancelled, so such a body may have skipped some of its work.
func completing<Value>(_ body: () async throws -> Value) async throws -> Value {
    let value = try await body()
    try Task.checkCancellation()
    return value
}

/// Runs `body` shielded from the current task's cancellation.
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
    /// Suspends until the session ends or the task is cancelled. Returns normally only on
    /// cancellation.
    ///
    /// - Throws: the reason why the session ended.
    func untilSessionEnds() async throws(ClientError) {
        for await state in states where state.isFinal {
            throw ClientError(state == .expired ? .sessionExpired : .closed)
        }
    }
}
