import AviaryClient

/// A dictionary that a background task keeps up to date, with per-reader change tracking. The cost
/// of a change is independent of the dictionary's size.
final class Replica<Key: Hashable & Sendable, Value: Equatable & Sendable>: Sendable {
    struct State: Sendable {
        fileprivate(set) var entries: [Key: Value] = [:]
        fileprivate(set) var isStale = false
        /// The nodes that are missing because their ACLs do not allow reading them.
        fileprivate(set) var unreadable: Set<Path> = []
        /// For each reader, the keys that have changed, with the values that the reader saw last.
        fileprivate var unread: [ObjectIdentifier: [Key: Value?]] = [:]
    }

    let state = Latest(State())
    private let zk: ZooKeeper

    init(_ zk: ZooKeeper) { self.zk = zk }

    /// Applies the changes and notifies the readers. A nil value removes its key.
    func apply(_ changes: some Sequence<(key: Key, value: Value?)>, unreadable: Set<Path> = []) {
        state.update { state in
            state.unreadable = unreadable
            let readers = Array(state.unread.keys)
            for (key, value) in changes {
                for reader in readers {
                    let seen = state.unread[reader]?[key] ?? state.entries[key]
                    state.unread[reader]?[key] = seen == value ? .none : .some(seen)
                }
                state.entries[key] = value
            }
            state.isStale = !zk.state.isConnected
            return true
        }
    }

    func markStale() { markStale(if: { true }) }

    private func markStale(if condition: () -> Bool) {
        state.update { state in
            guard !state.isStale, condition() else { return false }
            state.isStale = true
            return true
        }
    }

    /// Runs `body` while the replica follows its source. When the session ends, the replica stays
    /// stale and its readers get the error.
    ///
    /// - Parameter advance: waits for the source's next changes and applies them. If it throws, it
    ///   is called again and must then reload the source.
    func run<Source: Sendable, Result>(
        following source: Source, at path: Path, _ body: () async throws -> Result,
        advance: @escaping @Sendable (inout Source) async throws(ClientError) -> Void
    ) async throws -> Result {
        try await withThrowingTaskGroup(of: Void.self) { [self] group in
            group.addTask { [self] in
                state.finish(.failure(await follow(source, at: path, advance)))
            }
            group.addTask { [self] in
                // Recheck under the lock: the reload that clears `isStale` may have finished
                // already.
                for await session in zk.states where !session.isConnected {
                    markStale { !zk.state.isConnected }
                }
            }
            defer { group.cancelAll() }
            return try await body()
        }
    }

    /// - Returns: the error that ended the session or the task.
    private func follow<Source>(
        _ source: Source, at path: Path,
        _ advance: (inout Source) async throws(ClientError) -> Void
    ) async -> ClientError {
        var source = source
        var delay = RestartDelay(zk.configuration)
        var isFailing = false
        while true {
            do throws(ClientError) {
                try await advance(&source)
                isFailing = false
            } catch {
                markStale()
                if Task.isCancelled || error.endsSession || zk.state.isFinal { return error }
                if !isFailing { zk.notice("a cache is stale, and retries: \(error)", about: path) }
                isFailing = true
                guard case .success = await outcome(of: { try await delay.wait() }) else {
                    return ClientError(.cancelled)
                }
            }
        }
    }

    final class Reader {
        private let replica: Replica
        private var revision: UInt64 = 0

        init(_ replica: Replica) { self.replica = replica }

        deinit {
            let id = ObjectIdentifier(self)
            replica.state.update { state in
                state.unread[id] = nil
                return false
            }
        }

        /// Waits for a change. `convert` receives the state and the previous values of the changed
        /// keys. On the first call, all keys are reported as new.
        func next<Result: Sendable>(_ convert: (State, [Key: Value?]) -> Result)
            async throws(ClientError) -> Result?
        {
            let id = ObjectIdentifier(self)
            return try await replica.state.next(after: &revision) { state in
                let old =
                    state.unread.updateValue([:], forKey: id)
                    ?? state.entries.mapValues { _ in nil }
                return convert(state, old)
            }
        }
    }
}
