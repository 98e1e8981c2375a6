import DequeModule

/// A session's current state, followed by each state change. Ends after a final state.
///
/// A slow consumer may miss intermediate states, but never the latest.
public struct SessionStates: AsyncSequence, Sendable {
    public typealias Element = SessionState
    public typealias Failure = Never

    private let driver: Driver

    init(driver: Driver) {
        self.driver = driver
    }

    /// Each iterator receives the states independently.
    public func makeAsyncIterator() -> AsyncIterator {
        AsyncIterator(subscription: driver.subscribe())
    }

    public struct AsyncIterator: AsyncIteratorProtocol {
        private let subscription: StateSubscription

        init(subscription: StateSubscription) {
            self.subscription = subscription
        }

        /// Returns the next state; nil after the final state or when the task is cancelled.
        public mutating func next(
            isolation actor: isolated (any Actor)? = #isolation
        ) async -> SessionState? {
            switch await subscription.queue.next(isolation: actor) {
            case .element(let state): state
            case .end: nil
            }
        }
    }
}

/// Keeps an iterator subscribed to state changes until this object is deallocated.
final class StateSubscription: Sendable {
    static let limit = 64
    let queue: EventQueue<SessionState>
    private let number: UInt64
    private let driver: Driver

    init(queue: EventQueue<SessionState>, number: UInt64, driver: Driver) {
        self.queue = queue
        self.number = number
        self.driver = driver
    }

    deinit {
        driver.unsubscribe(number)
    }

    static func makeQueue() -> EventQueue<SessionState> {
        EventQueue { buffer, state in
            if buffer.count >= limit { buffer.removeFirst() }
            buffer.append(state)
        }
    }
}
