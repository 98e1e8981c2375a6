import AviaryClient
import Synchronization

/// An observable value with one writer and any number of readers, which see only the latest.
final class Latest<Value: Sendable>: Sendable {
    private struct State {
        var value: Value
        /// The revision, incremented on each change.
        var number: UInt64 = 1
        /// How the updates ended; nil while more changes are possible.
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

    /// Calls `body` if the revision differs from `seen`.
    func readIfNewer(than seen: inout UInt64, _ body: (Value) -> Void) {
        state.withLock { state in
            if state.number == seen { return }
            seen = state.number
            body(state.value)
        }
    }

    /// - Parameter change: returns whether to notify the readers.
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

    /// Waits for a revision after `seen`, then applies `take` to the value. Returns nil when
    /// finished or cancelled.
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
