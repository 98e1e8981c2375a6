public import AviaryClient
import Synchronization

/// An ephemeral node that exists while a closure runs. If another client deletes the node, this
/// session recreates it.
///
/// The node is not a lock: a process that is partitioned from the ensemble keeps running until it
/// learns that its session has expired. For a name that only one process may use, join a
/// ``MemberGroup`` with an id.
///
/// Layout: the node itself, ephemeral, as in Curator's `PersistentNode`. Writes: one to create it,
/// one to delete it. Notifications: one for each change of the node.
public final class PersistentNode: Sendable {
    private struct State {
        var data: [UInt8]
        var node: CreatedNode
        /// The handle for confirming the node through the leader; nil unless the name is exclusive.
        var held: HeldNode?
    }

    /// What to do if another session has a node with this name.
    public enum WhenTaken: Sendable {
        /// Throw ``RecipeError/nameTaken(_:)``.
        case fail
        /// Wait until that node is deleted. After a crash of the other process, this happens when
        /// its session expires.
        case wait
    }

    private let zk: ZooKeeper
    private let parents: Parents
    private let acl: [ACL]
    private let state: Mutex<State>

    /// Creates the node, runs `body`, and deletes the node, even in a cancelled task.
    ///
    /// - `isSequential`: the server appends a number to the path, which the node keeps when it is
    ///   created again.
    /// - `body`: is cancelled when the session ends or another session has taken the name.
    /// - Throws: ``RecipeError/nameTaken(_:)``, ``RecipeError/lockLost(_:)`` in a shutdown, the
    ///   client's error, or the error of `body`.
    public static func withNode<Result: Sendable>(
        _ zk: ZooKeeper, at path: Path, _ data: [UInt8] = [], acl: [ACL] = ACL.clientDefault,
        isSequential: Bool = false, whenTaken: WhenTaken = .fail, parents: Parents = .container,
        @_inheritActorContext _ body: @escaping @Sendable (PersistentNode) async throws -> Result
    ) async throws -> Result {
        try await withNode(
            zk, at: path, data, acl: acl, naming: isSequential ? .sequential : .fixed,
            whenTaken: whenTaken, parents: parents, body)
    }

    enum Naming {
        case fixed
        case sequential
        /// A fixed name, under which only one body may run at a time.
        case exclusive
    }

    static func withNode<Result: Sendable>(
        _ zk: ZooKeeper, at path: Path, _ data: [UInt8], acl: [ACL] = ACL.clientDefault,
        naming: Naming, whenTaken: WhenTaken, parents: Parents,
        _ body: @escaping @Sendable (PersistentNode) async throws -> Result
    ) async throws -> Result {
        let mode: CreateMode = naming == .sequential ? .ephemeralSequential : .ephemeral
        let created = try await zk.using(path) {
            try await zk.createOwn(
                path, data, acl: acl, mode: mode, whenTaken: whenTaken, parents: parents)
        }
        let node = PersistentNode(zk, created, data, acl, parents)
        let result = try await zk.users.delayingShutdown("\(path)") {
            let result = await outcome {
                try await zk.holding(path) {
                    if naming == .exclusive { return try await node.runConfirmed(body) }
                    return try await supervised {
                        try await body(node)
                    } by: {
                        try await node.keep()
                    }
                }
            }
            try await zk.release(node.state.withLock { $0.node })
            return result
        }
        // `release` has waited for the ensemble, so the client may know by now that the
        // confirmation failed because the session expired. Report the expiry in that case.
        if case .failure(RecipeError.lockLost(nil)) = result, naming == .exclusive,
            zk.state == .expired
        {
            throw ClientError(.sessionExpired)
        }
        return try result.get()
    }

    private init(
        _ zk: ZooKeeper, _ node: CreatedNode, _ data: [UInt8], _ acl: [ACL], _ parents: Parents
    ) {
        self.zk = zk
        self.acl = acl
        self.parents = parents
        state = Mutex(State(data: data, node: node))
    }

    /// The path, with its number if the node is sequential.
    public var path: Path { state.withLock { $0.node.path } }

    /// Sets the node's data, which is also used if the node is recreated. Never writes to another
    /// owner's node.
    public func setData(_ data: [UInt8]) async throws(ClientError) {
        try await setData(data, .request)
    }

    func setData(_ data: [UInt8], _ scope: Retry.Scope) async throws(ClientError) {
        state.withLock { $0.data = data }
        try await write(scope)
    }

    public func setData(_ text: String) async throws(ClientError) {
        try await setData(Array(text.utf8))
    }

    /// Writes the latest data. Does nothing if the node was deleted, because `keep` then either
    /// recreates it with that data or cancels the body.
    private func write(_ scope: Retry.Scope) async throws(ClientError) {
        try await zk.serialized(on: path) { () throws(ClientError) in
            try await zk.retrying(scope, conflicts: [.noNode, .badVersion]) {
                () throws(ClientError) in
                let stat = try await zk.linearizable(.exists(path))
                let own = state.withLock { $0 }
                guard let stat, stat.czxid == own.node.stat.czxid else { return }
                try await zk.setData(path, own.data, version: stat.version)
            }
        }
    }

    /// Runs `body`, and cancels it before the ensemble can expire the session and free the name.
    private func runConfirmed<Result: Sendable>(
        _ body: @escaping @Sendable (PersistentNode) async throws -> Result
    ) async throws -> Result {
        let first = state.withLock { $0.node }
        let confirmation = Confirmation(zk, at: first.sentAt)
        guard confirmation.isValid else { throw RecipeError.lockLost(nil) }
        state.withLock { $0.held = zk.hold(first) }
        defer { state.withLock { $0.held = nil } }

        let result = try await supervised(
            { try await body(self) },
            byAll: [
                { try await self.keep(confirmation) },
                { try await confirmation.renew(self.confirm) },
                { if await confirmation.untilExpired() { throw RecipeError.lockLost(nil) } },
            ])
        if confirmation.hasLapsed { throw RecipeError.lockLost(nil) }
        return result
    }

    /// Confirms the node through the leader. If the node was deleted, retries until `keep` has
    /// recreated it.
    private func confirm(after last: ContinuousClock.Instant) async throws(ClientError)
        -> ContinuousClock.Instant
    {
        try await zk.retrying(.background, conflicts: [.noNode]) { () throws(ClientError) in
            try await state.withLock { $0.held }?.confirm(after: last) ?? last
        }
    }

    /// Creates the node again each time that it is deleted.
    ///
    /// - Parameter confirmation: renewed by each create, because writes go through the leader.
    private func keep(_ confirmation: Confirmation? = nil) async throws {
        while true {
            try await zk.untilGone(path, czxid: state.withLock { $0.node.stat.czxid })
            let data = state.withLock { $0.data }
            let node = try await zk.createOwn(
                path, data, acl: acl, parents: parents, scope: .background)
            confirmation?.record(node.sentAt)
            let isOld = state.withLock { state in
                state.node = node
                if state.held != nil { state.held = zk.hold(node) }
                return state.data != data
            }
            if isOld { try await write(.background) }
        }
    }
}
