import Synchronization

/// The bodies and waiters that rely on a session's nodes. A shutdown stops them, and waits for them.
package final class SessionUsers: Sendable {
    private struct State {
        var users: [UInt64: (name: String, stop: @Sendable () -> Void)] = [:]
        var lastNumber: UInt64 = 0
        var isStopping = false
        var whenIdle: (@Sendable () -> Void)?

        mutating func add(_ name: String, stop: @escaping @Sendable () -> Void) -> UInt64 {
            lastNumber += 1
            users[lastNumber] = (name, stop)
            return lastNumber
        }
    }

    private let state = Mutex(State())

    package var isStopping: Bool { state.withLock { $0.isStopping } }
    package var names: [String] { state.withLock { Set($0.users.values.map(\.name)) }.sorted() }

    /// Registers a user until `leave` is called with the result.
    ///
    /// - Parameter stop: makes the user end soon. It may still be called just after `leave`.
    /// - Throws: `.closed` once a shutdown has begun.
    package func enter(_ name: String, stop: @escaping @Sendable () -> Void) throws(ClientError)
        -> UInt64
    {
        try state.withLock { state throws(ClientError) in
            if state.isStopping { throw ClientError(.closed) }
            return state.add(name, stop: stop)
        }
    }

    /// Makes a shutdown wait for `work`, without refusing or stopping it. This keeps the session open
    /// from a body's end until its cleanup is done.
    package func delayingShutdown<Value>(_ name: String, _ work: () async throws -> Value)
        async rethrows -> Value
    {
        let number = state.withLock { $0.add(name) {} }
        defer { leave(number) }
        return try await work()
    }

    package func leave(_ number: UInt64) {
        _ = state.withLock { $0.users.removeValue(forKey: number) }
        finishIfIdle()
    }

    /// Refuses new users.
    ///
    /// - Returns: false if that was done before.
    func refuseMore() -> Bool { state.withLock { !exchange(&$0.isStopping, with: true) } }

    /// Stops all users, and calls `whenIdle` once the last has left.
    func stopAll(whenIdle: @escaping @Sendable () -> Void) {
        let stops = state.withLock { state in
            state.whenIdle = whenIdle
            return state.users.values.map(\.stop)
        }
        for stop in stops { stop() }
        finishIfIdle()
    }

    private func finishIfIdle() {
        state.withLock { $0.users.isEmpty ? $0.whenIdle.take() : nil }?()
    }
}
