import Testing

/// Waits for something that another task or server brings about. The test fails and ends after 30 seconds.
package func eventually(
    _ claim: @autoclosure () -> String, sourceLocation: SourceLocation = #_sourceLocation,
    _ condition: () async throws -> Bool
) async throws {
    let end = ContinuousClock.now + .seconds(30)
    while try await !condition() {
        try #require(
            ContinuousClock.now < end, "not seen in time: \(claim())",
            sourceLocation: sourceLocation)
        try await Task.sleep(for: .milliseconds(2))
    }
}
