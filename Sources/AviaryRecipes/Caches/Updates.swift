import AviaryClient

/// The current value of something that changes, then the newest value after each change.
///
/// A slow reader misses intermediate values, never the newest. Nothing runs in the background: the
/// task that asks for the next value does the work. Each iterator starts from the beginning.
///
/// The sequence ends when the session is closed or the task is cancelled, and throws when the
/// session expires.
public struct Updates<Element: Sendable>: AsyncSequence, Sendable {
    public typealias Failure = any Error

    private let begin: @Sendable () -> () async throws -> Element?

    /// - Parameter begin: creates one reader's `next` function, which returns nil to end.
    init(_ begin: @escaping @Sendable () -> () async throws -> Element?) {
        self.begin = begin
    }

    public func makeAsyncIterator() -> AsyncIterator {
        AsyncIterator(find: begin())
    }

    public struct AsyncIterator: AsyncIteratorProtocol {
        private let find: () async throws -> Element?

        init(find: @escaping () async throws -> Element?) {
            self.find = find
        }

        public mutating func next() async throws -> Element? {
            do {
                return try await find()
            } catch let error as ClientError where error.code == .cancelled || error.code == .closed
            {
                return nil
            }
        }
    }
}
