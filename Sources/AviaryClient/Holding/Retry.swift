package import AviaryWire

/// The retry policy of one operation: which errors are transient, and how long to back off.
package struct Retry {
    package enum Scope: Sendable {
        /// For a single call by the user. A request timeout or a read-only server fails the call.
        case request
        /// For waits, watches and held resources. These also retry after a request timeout or on a
        /// read-only server.
        case background
        /// Like `background`, but also ignores cancellation.
        case cleanup
    }

    /// Exponential backoff with full jitter.
    private struct Backoff {
        private var maximumMicroseconds: Int64 = 4000

        mutating func next() -> Duration {
            defer { maximumMicroseconds = min(2 * maximumMicroseconds, 500_000) }
            return .microseconds(Int64.random(in: 0...maximumMicroseconds))
        }
    }

    /// How long a command repeats one of its steps.
    package static let commandLimit = Duration.seconds(30)

    private let zk: ZooKeeper
    private let scope: Scope
    private var backoff = Backoff()

    package init(_ zk: ZooKeeper, _ scope: Scope = .request) {
        self.zk = zk
        self.scope = scope
    }

    /// Backs off if the error is transient; otherwise throws it.
    ///
    /// - Parameter conflicts: server errors that mean another client won a race.
    package mutating func wait(after error: ClientError, conflicts: [ZooKeeperError] = [])
        async throws(ClientError)
    {
        guard isTransient(error) || conflicts.contains(where: { $0 == error.refusal }) else {
            throw error
        }
        await backOff()
        if scope != .cleanup, Task.isCancelled {
            throw ClientError(
                .cancelled, error.outcome, operation: error.operation, path: error.path)
        }
    }

    package mutating func backOff() async { await zk.driver.pause(backoff.next()) }

    /// Repeats a command's step, which may span several sessions, for at most `commandLimit`.
    package static func repeating<Result>(
        while isTransient: (any Error) -> Bool, _ body: () async throws -> Result
    ) async throws -> Result {
        let deadline = ContinuousClock.now + commandLimit
        var backoff = Backoff()
        while true {
            do {
                return try await body()
            } catch  where isTransient(error) && ContinuousClock.now < deadline {
                try await Task.sleep(for: backoff.next())
            }
        }
    }

    package func isTransient(_ error: ClientError) -> Bool {
        switch error.code {
        // `detail` is set if the request itself caused the connection loss. A retry would cause
        // another loss.
        case .connectionLost: error.detail == nil
        case .queueFull, .refused(.throttledOp), .refused(.sessionMoved): true
        // Before the first connection, a timeout suggests a wrong connect string, so it is not
        // retried.
        case .timedOut, .refused(.notReadOnly): scope != .request && zk.sessionID != .none
        case .refused, .refusedWithUnknownCode, .cancelled, .sessionExpired, .closed,
            .authenticationFailed,
            .invalidArgument, .protocolViolation:
            false
        }
    }
}

extension ZooKeeper {
    /// Repeats `body`, which must be safe to repeat, until it succeeds or fails permanently.
    @discardableResult
    package func retrying<Result>(
        _ scope: Retry.Scope = .request, conflicts: [ZooKeeperError] = [],
        _ body: () async throws(ClientError) -> Result
    ) async throws(ClientError) -> Result {
        var retry = Retry(self, scope)
        while true {
            do throws(ClientError) {
                return try await body()
            } catch {
                try await retry.wait(after: error, conflicts: conflicts)
            }
        }
    }
}
