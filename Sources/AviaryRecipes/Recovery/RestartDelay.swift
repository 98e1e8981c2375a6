import AviaryClient

/// The delay before work is restarted: exponential backoff with jitter. The backoff is reset once
/// the work has run for longer than `stableTime`.
struct RestartDelay {
    private let backoff: Backoff
    private let stableTime: Duration
    private var delay: Duration
    private var started = ContinuousClock.now

    init(_ backoff: Backoff, resetAfter stableTime: Duration) {
        self.backoff = backoff
        self.stableTime = stableTime
        delay = backoff.initial
    }

    init(_ configuration: ClientConfiguration) {
        self.init(configuration.backoff, resetAfter: configuration.sessionTimeout)
    }

    /// - Throws: a `CancellationError`.
    mutating func wait() async throws {
        if .now - started > stableTime { delay = backoff.initial }
        try await Task.sleep(for: delay * Double.random(in: 0.5...1), clock: .continuous)
        delay = min(delay * 2, backoff.maximum)
        started = .now
    }
}
