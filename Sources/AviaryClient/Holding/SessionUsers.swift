import Synchronization

/// The bodies and waiters that rely on a session's nodes. A shutdown stops them, and waits for them.
package final class SessionUsers: Sendable {
    private struct State {
        var users: [UInt64: (name: String, stop: @Sendable () -> Void)] = [:]
        var lastNumber: UInt64 = 0
        var isStopping = false
        var whenIdle: (@Sendable () -> Void)?
    }

    private let state = Mutex(State())

    package var isStopping: Bool { state.withLock { $0.isStopping } }
    package var names: [String] { state.withLock { $0.users.values.map(\.name) }.sorted() }

    /// Registers a user until `leave` is called with the result.
    ///
    /// - Parameter stop: makes the user end soon. It may still be called just after `leave`.
    /// - Throws: `.closed` once a shutdown has begun.
    package func enter(_ name: String, stop: @escaping @Sendable () -> Void) throws(ClientError)
        -> UInt64
    {
        try state.withLock { state throws(ClientError) in
            if state.isStopping { throw ClientError(.closed) }
            state.lastNumber += 1
            state.users[state.lastNumber] = (name, stop)
            return state.lastNumber
        }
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
