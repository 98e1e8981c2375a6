import AviaryClient
import Testing

/// The next event, or nil and an issue if none comes in so many seconds.
func next(
    of watch: Watch, within seconds: Int = 15, sourceLocation: SourceLocation = #_sourceLocation
) async throws -> WatchEvent? {
    try await limited(seconds, sourceLocation) {
        var iterator = watch.makeAsyncIterator()
        return try await iterator.next()
    }
}

/// Ends with an issue what does not come to an end in so many seconds.
func limited<Value: Sendable>(
    _ seconds: Int = 15, _ sourceLocation: SourceLocation = #_sourceLocation,
    _ body: @Sendable @escaping () async throws -> Value
) async throws -> Value {
    try await withThrowingTaskGroup(of: Value?.self) { group in
        group.addTask { try await body() }
        group.addTask {
            try await Task.sleep(for: .seconds(seconds))
            return nil
        }
        defer { group.cancelAll() }
        guard let first = try await group.next(), let value = first else {
            Issue.record("took longer than \(seconds) s", sourceLocation: sourceLocation)
            throw TooLong()
        }
        return value
    }
}

struct TooLong: Error {}

/// The error of something that must fail.
func failure<Value>(
    sourceLocation: SourceLocation = #_sourceLocation,
    _ body: () async throws(ClientError) -> Value
) async -> ClientError? {
    do throws(ClientError) {
        _ = try await body()
        Issue.record("no error", sourceLocation: sourceLocation)
        return nil
    } catch {
        return error
    }
}
