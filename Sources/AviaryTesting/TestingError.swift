/// An error from a testing server or ensemble.
public struct TestingError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The failure and its remedy, in one line.
    public let message: String

    public var description: String { message }

    init(_ message: String) {
        self.message = message
    }
}

/// Polls until the condition is true.
///
/// - Parameter claim: describes the condition, for the timeout message.
func wait(
    _ limit: Duration, until claim: String, _ condition: () throws -> Bool
) async throws {
    let end = ContinuousClock.now + limit
    while try !condition() {
        guard ContinuousClock.now < end else {
            throw TestingError("after \(limit) this is still not true: \(claim)")
        }
        try await Task.sleep(for: .milliseconds(2))
    }
}
