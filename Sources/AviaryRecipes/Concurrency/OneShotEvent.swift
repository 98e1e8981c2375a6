import Synchronization

/// Something that comes once, for any number of tasks to wait for.
final class Occasion: Sendable {
    private enum State {
        case awaited([UInt64: CheckedContinuation<Void, Never>])
        case come
    }

    private let state = Mutex(State.awaited([:]))
    private let lastWaiter = Atomic<UInt64>(0)

    var hasCome: Bool { state.withLock { if case .come = $0 { true } else { false } } }

    func come() {
        let waiters = state.withLock { state -> [UInt64: CheckedContinuation<Void, Never>] in
            guard case .awaited(let waiters) = state else { return [:] }
            state = .come
            return waiters
        }
        for waiter in waiters.values { waiter.resume() }
    }

    /// Returns when it has come, or the task is cancelled.
    func wait() async {
        let number = lastWaiter.wrappingAdd(1, ordering: .relaxed).newValue
        await withTaskCancellationHandler {
            await withCheckedContinuation { wait($0, number, isPatient: false) }
        } onCancel: {
            forget(number)?.resume()
        }
    }

    /// Returns when it has come, also if the task is cancelled.
    func waitPatiently() async {
        let number = lastWaiter.wrappingAdd(1, ordering: .relaxed).newValue
        await withCheckedContinuation { wait($0, number, isPatient: true) }
    }

    private func wait(
        _ continuation: CheckedContinuation<Void, Never>, _ number: UInt64, isPatient: Bool
    ) {
        let isOver = state.withLock { state in
            guard case .awaited(var waiters) = state, isPatient || !Task.isCancelled else {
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
