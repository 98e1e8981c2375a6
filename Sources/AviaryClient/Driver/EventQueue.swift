import DequeModule
import Synchronization

/// An asynchronous queue. The `merge` closure bounds its size: the closure may replace buffered
/// values with a new one, but never drops the latest value.
final class EventQueue<Element: Sendable>: Sendable {
    enum Step: Sendable {
        case element(Element)
        /// The end of the queue, with its error if there is one.
        case end(ClientError?)
    }

    private struct State {
        var buffer: Deque<Element> = []
        var waiters: [Rendezvous<Step>] = []
        var ending: Step?
    }

    private let state = Mutex(State())
    private let merge: @Sendable (inout Deque<Element>, Element) -> Void

    /// - Parameter merge: adds a value to the buffer, and must leave the buffer non-empty.
    init(merge: @escaping @Sendable (inout Deque<Element>, Element) -> Void) {
        self.merge = merge
    }

    func offer(_ element: Element) {
        let waiter = state.withLock { state -> Rendezvous<Step>? in
            if state.ending != nil { return nil }
            if !state.waiters.isEmpty { return state.waiters.removeFirst() }
            merge(&state.buffer, element)
            return nil
        }
        waiter?.give(.element(element))
    }

    /// Ends the queue. Buffered values can still be consumed.
    func finish(_ error: ClientError? = nil) {
        let waiters = state.withLock { state -> [Rendezvous<Step>] in
            if state.ending != nil { return [] }
            state.ending = .end(error)
            defer { state.waiters = [] }
            return state.waiters
        }
        for waiter in waiters { waiter.give(.end(error)) }
    }

    /// Whether `next` would return without waiting.
    var hasNext: Bool { state.withLock { !$0.buffer.isEmpty || $0.ending != nil } }

    func drain() -> Deque<Element> {
        state.withLock { state in
            defer { state.buffer = [] }
            return state.buffer
        }
    }

    /// Waits for the next value. Returns `.end` if the task is cancelled.
    ///
    /// The closure stays on the caller's actor only because it captures `isolation`. Hopping off
    /// the actor and back could reorder tasks.
    func next(isolation: isolated (any Actor)? = #isolation) async -> Step {
        let waiter = Rendezvous<Step>()
        return await withTaskCancellationHandler {
            _ = isolation
            let step = state.withLock { state -> Step? in
                if let element = state.buffer.popFirst() { return .element(element) }
                if let ending = state.ending { return ending }
                if Task.isCancelled { return .end(nil) }
                state.waiters.append(waiter)
                return nil
            }
            if let step { return step }
            return await waiter.value
        } onCancel: {
            let isWaiting = state.withLock { state in
                guard let index = state.waiters.firstIndex(where: { $0 === waiter }) else {
                    return false
                }
                state.waiters.remove(at: index)
                return true
            }
            if isWaiting { waiter.give(.end(nil)) }
        }
    }
}
