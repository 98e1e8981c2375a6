public import AviaryWire
import DequeModule
import Synchronization

/// Events of one watch, in the order in which they happened.
///
/// A one-shot watch delivers one event and ends. A persistent watch lasts until the session ends,
/// and delivers ``WatchEvent/Kind/resync`` after each reconnect.
///
/// Dropping the watch and its iterators removes it from the server, unless another watch of this
/// session needs it. Unconsumed events are coalesced; see ``ClientConfiguration/watchBuffer``.
///
/// The sequence ends when the session is closed, and throws when it expires. Iterators of one watch
/// share its events.
///
/// A `do` around `for try await` needs a `catch` for all errors, as in <doc:GettingStarted>:
/// without one the Swift 6.3 compiler crashes.
public struct Watch: AsyncSequence, Sendable {
    public typealias Element = WatchEvent
    public typealias Failure = ClientError

    /// The path that is watched.
    public let path: Path
    private let token: WatchToken

    init(path: Path, token: WatchToken) {
        self.path = path
        self.token = token
    }

    public func makeAsyncIterator() -> AsyncIterator {
        AsyncIterator(path: path, token: token)
    }

    /// Whether an event is buffered or the watch has ended.
    package var hasEvent: Bool { token.queue.events.hasNext }

    /// How often the session has set this watch again, as after a reconnect.
    package var renewals: Int { token.queue.renewals.load(ordering: .relaxed) }

    /// Takes the events that have arrived, without waiting.
    package func drain() -> [WatchEvent] { Array(token.queue.events.drain()) }

    /// Removes the watch now; its sequence ends.
    public func cancel() {
        token.unwatch()
    }

    public struct AsyncIterator: AsyncIteratorProtocol {
        private let path: Path
        private let token: WatchToken

        init(path: Path, token: WatchToken) {
            self.path = path
            self.token = token
        }

        /// Returns the next event; nil when the watch has ended or the task is cancelled.
        public mutating func next(
            isolation actor: isolated (any Actor)? = #isolation
        ) async throws(ClientError) -> WatchEvent? {
            switch await token.queue.events.next(isolation: actor) {
            case .element(let event): return event
            case .end(nil): return nil
            case .end(let error?):
                throw ClientError(error.code, error.outcome, operation: "watch", path: path)
            }
        }
    }
}

/// Keeps a watch registered until this token is deallocated.
final class WatchToken: Sendable {
    let queue: WatchQueue
    private let driver: Driver

    init(queue: WatchQueue, driver: Driver) {
        self.queue = queue
        self.driver = driver
    }

    func unwatch() {
        driver.unwatch(queue.id)
        queue.events.finish()
    }

    deinit {
        driver.unwatch(queue.id)
    }
}

/// A watch's event queue, held by the session.
package final class WatchQueue: Sendable {
    let id: WatchID
    let events: EventQueue<WatchEvent>
    let renewals = Atomic(0)
    private let isOneShot: Bool

    init(
        id: WatchID, registration: WatchRegistration, path: Path, limit: Int,
        keepsFirstZxid: Bool = false
    ) {
        self.id = id
        switch registration {
        case .exists, .data, .children: isOneShot = true
        case .persistent, .recursive: isOneShot = false
        }
        events = EventQueue { buffer, event in
            let isSecond =
                buffer.last?.path == event.path && buffer.dropLast().last?.path != event.path
            if keepsFirstZxid, isSecond, event.kind == .dataChanged { return buffer.append(event) }
            Self.merge(event, into: &buffer, limit: Swift.max(limit, 2), path: path)
        }
    }

    func offer(_ event: WatchEvent) {
        if event.kind == .resync { renewals.add(1, ordering: .relaxed) }
        events.offer(event)
        if isOneShot { events.finish() }
    }

    /// Coalesces consecutive events with the same path and kind. When the buffer is full, its
    /// contents are replaced with one resync.
    static func merge(
        _ event: WatchEvent, into buffer: inout Deque<WatchEvent>, limit: Int, path: Path
    ) {
        if let last = buffer.last, last.kind == event.kind, last.path == event.path {
            buffer[buffer.count - 1].zxid = event.zxid ?? last.zxid
            return
        }
        if event.kind == .resync || buffer.count >= limit {
            buffer.removeAll(keepingCapacity: true)
            buffer.append(WatchEvent(kind: .resync, path: path, zxid: nil))
        }
        if event.kind != .resync { buffer.append(event) }
    }
}
