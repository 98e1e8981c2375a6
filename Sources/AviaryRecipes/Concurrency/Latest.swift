import AviaryClient
import Synchronization

/// A value that one task changes, and any number wait for in its newest form.
final class Latest<Value: Sendable>: Sendable {
    private struct State {
        var value: Value
        /// How often the value was changed.
        var number: UInt64 = 1
        /// Set when no change follows.
        var ending: Result<Void, ClientError>?
        var waiters: [UInt64: CheckedContinuation<Void, Never>] = [:]
        var lastWaiter: UInt64 = 0

        mutating func takeWaiters() -> [CheckedContinuation<Void, Never>] {
            defer { waiters = [:] }
            return Array(waiters.values)
        }
    }

    private let state: Mutex<State>

    init(_ value: Value) {
        state = Mutex(State(value: value))
    }

    func read<Result: Sendable>(_ body: (Value) -> Result) -> Result {
        state.withLock { body($0.value) }
    }

    /// Calls `body` if the value is another than that of the number.
    func readIfNewer(than seen: inout UInt64, _ body: (Value) -> Void) {
        state.withLock { state in
            if state.number == seen { return }
            seen = state.number
            body(state.value)
        }
    }

    /// - Parameter change: returns whether there is something to tell.
    func update(_ change: (inout Value) -> Bool) {
        let waiters = state.withLock { state -> [CheckedContinuation<Void, Never>] in
            guard change(&state.value) else { return [] }
            state.number += 1
            return state.takeWaiters()
        }
        for waiter in waiters { waiter.resume() }
    }

    func finish(_ ending: Result<Void, ClientError>) {
        let waiters = state.withLock { state -> [CheckedContinuation<Void, Never>] in
            if state.ending == nil { state.ending = ending }
            return state.takeWaiters()
        }
        for waiter in waiters { waiter.resume() }
    }

    /// Takes from the newest value, once it is another than that of the number; nil at the end, and when the task
    /// is cancelled.
    func next<Part: Sendable>(after seen: inout UInt64, _ take: (inout Value) -> Part)
        async throws(ClientError) -> Part?
    {
        while !Task.isCancelled {
            let step = state.withLock { state -> Step<Part> in
                if state.number > seen { return .value(take(&state.value), state.number) }
                if let ending = state.ending { return .end(ending) }
                return .wait
            }
            switch step {
            case .value(let value, let number):
                seen = number
                return value
            case .end(let ending):
                try ending.get()
                return nil
            case .wait: await waitForChange(after: seen)
            }
        }
        return nil
    }

    private enum Step<Part: Sendable> {
        case value(Part, UInt64)
        case end(Result<Void, ClientError>)
        case wait
    }

    private func waitForChange(after seen: UInt64) async {
        let waiter = state.withLock { state in
            state.lastWaiter += 1
            return state.lastWaiter
        }
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let isOver = state.withLock { state in
                    if state.number > seen || state.ending != nil || Task.isCancelled {
                        return true
                    }
                    state.waiters[waiter] = continuation
                    return false
                }
                if isOver { continuation.resume() }
            }
        } onCancel: {
            state.withLock { $0.waiters.removeValue(forKey: waiter) }?.resume()
        }
    }
}
