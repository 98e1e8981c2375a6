import Synchronization

/// An event that is signaled once, and that any number of tasks can wait for.
final class OneShotEvent: Sendable {
    private enum State {
        case awaited([UInt64: CheckedContinuation<Void, Never>])
        case signaled
    }

    private let state = Mutex(State.awaited([:]))
    private let lastWaiter = Atomic<UInt64>(0)

    var isSignaled: Bool { state.withLock { if case .signaled = $0 { true } else { false } } }

    func signal() {
        let waiters = state.withLock { state -> [UInt64: CheckedContinuation<Void, Never>] in
            guard case .awaited(let waiters) = state else { return [:] }
            state = .signaled
            return waiters
        }
        for waiter in waiters.values { waiter.resume() }
    }

    /// Returns when the event is signaled or the task is cancelled.
    func wait() async {
        let number = lastWaiter.wrappingAdd(1, ordering: .relaxed).newValue
        await withTaskCancellationHandler {
            await withCheckedContinuation { wait($0, number, ignoresCancellation: false) }
        } onCancel: {
            forget(number)?.resume()
        }
    }

    /// Returns only when the event is signaled, ignoring cancellation.
    func waitIgnoringCancellation() async {
        let number = lastWaiter.wrappingAdd(1, ordering: .relaxed).newValue
        await withCheckedContinuation { wait($0, number, ignoresCancellation: true) }
    }

    private func wait(
        _ continuation: CheckedContinuation<Void, Never>, _ number: UInt64,
        ignoresCancellation: Bool
    ) {
        let isOver = state.withLock { state in
            guard case .awaited(var waiters) = state, ignoresCancellation || !Task.isCancelled
            else {
                return true
            }
            waiters[number] = continuation
            state = .awaited(waiters)
            return false
        }
        if isOver { continuation.resume() }
    }

    private func forget(_ number: UInt64) -> CheckedContinuation<Void, Never>? {
        state.withLock { state in
            guard case .awaited(var waiters) = state else { return nil }
            let waiter = waiters.removeValue(forKey: number)
            state = .awaited(waiters)
            return waiter
        }
    }
}
