package import AviaryWire
import Synchronization

/// The ephemeral nodes of a session that belong to running recipes, which will delete them.
package final class RecipeNodes: Sendable {
    private struct State {
        var czxids: [Path: Zxid] = [:]
        /// The creates in progress, each with the tasks that wait for its result.
        var creates: [UInt64: [Rendezvous<Void>]] = [:]
        /// For each call of `contain` in progress, all nodes that recipes have had since it began.
        var seen: [UInt64: Set<Path>] = [:]
        var lastNumber: UInt64 = 0
    }

    private let state = Mutex(State())

    package var isEmpty: Bool { state.withLock { $0.czxids.isEmpty } }

    /// Records the nodes that `create` returns.
    package func add(_ create: () async throws(ClientError) -> [CreatedNode])
        async throws(ClientError) -> [CreatedNode]
    {
        try await add(create) { $0.map { ($0.path, $0.stat.czxid) } }
    }

    /// Records a node whose name is unique.
    package func addUnique(_ create: () async throws(ClientError) -> Path)
        async throws(ClientError) -> Path
    {
        try await add(create) { [($0, .zero)] }
    }

    private func add<Created>(
        _ create: () async throws(ClientError) -> Created, nodes: (Created) -> [(Path, Zxid)]
    ) async throws(ClientError) -> Created {
        let number = state.withLock { state in
            state.lastNumber += 1
            state.creates[state.lastNumber] = []
            return state.lastNumber
        }
        defer {
            let waiters = state.withLock { $0.creates.removeValue(forKey: number) }
            for waiter in waiters ?? [] { waiter.give(()) }
        }
        let created = try await create()
        for (path, czxid) in nodes(created) {
            state.withLock { state in
                state.czxids[path] = max(czxid, state.czxids[path] ?? .zero)
                for call in Array(state.seen.keys) { state.seen[call]?.insert(path) }
            }
        }
        return created
    }

    /// Call once the recipe has deleted the node, or has given up on it.
    ///
    /// - Parameter czxid: identifies the node; nil if its name is unique.
    package func remove(_ path: Path, czxid: Zxid?) {
        state.withLock { if czxid == nil || $0.czxids[path] == czxid { $0.czxids[path] = nil } }
    }

    /// Whether all nodes that `list` returns belong to recipes, which may come and go meanwhile.
    package func contain(_ list: () async throws -> [Path]) async throws -> Bool {
        let number = state.withLock { state in
            state.lastNumber += 1
            state.seen[state.lastNumber] = Set(state.czxids.keys)
            return state.lastNumber
        }
        defer { state.withLock { $0.seen[number] = nil } }
        let paths = try await list()
        // A listed node may not have been returned to its recipe yet.
        for create in state.withLock({ Array($0.creates.keys) }) {
            let waiter = Rendezvous<Void>()
            if state.withLock({ $0.creates[create]?.append(waiter) != nil }) { await waiter.value }
        }
        return state.withLock { $0.seen[number, default: []].isSuperset(of: paths) }
    }
}
