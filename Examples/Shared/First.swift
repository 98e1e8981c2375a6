/// Runs all operations, returns the result of the first to end, and cancels the rest.
public func first<Result: Sendable>(
    _ operations: @Sendable () async throws -> Result...
) async throws -> Result {
    try await withThrowingTaskGroup(of: Result.self) { group in
        for operation in operations { group.addTask { try await operation() } }
        defer { group.cancelAll() }
        guard let result = try await group.next() else { throw CancellationError() }
        return result
    }
}
