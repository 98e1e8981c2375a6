public import AviaryClient

/// The members of a group. Each has an ephemeral node below the group's path while it runs and its
/// session lives.
///
/// ```swift
/// // After a crash, the old session keeps the id until it expires.
/// let managers = MemberGroup(zk, at: "/managers")
/// try await managers.withMembership("host-7", "00:1b:44:11:3a:b7", whenTaken: .wait) { me in
///     …
/// }
/// ```
///
/// Layout: ``MemberNames``. Writes: one to join, one to leave. Notifications: one for each change
/// and each reader of ``changes``.
public struct MemberGroup: Sendable {
    /// A member of a group.
    public struct Member: Hashable, Identifiable, Sendable {
        public let id: String
        public let data: [UInt8]
        public let node: Path
        public let session: SessionID
        /// The zxid at which the member joined.
        public let joined: Zxid

        /// The data as UTF-8, with U+FFFD for invalid bytes.
        public var text: String { String(decoding: data, as: UTF8.self) }
    }

    public let path: Path
    private let zk: ZooKeeper
    private let names: MemberNames
    private let parents: Parents

    public init(
        _ zk: ZooKeeper, at path: Path, names: MemberNames = .id, parents: Parents = .container
    ) {
        self.zk = zk
        self.path = path
        self.names = names
        self.parents = parents
    }

    /// Joins, runs `body`, and leaves, even in a cancelled task.
    ///
    /// The membership belongs to one session. When the session ends, `body` is cancelled; join
    /// again with a new session. While the session lives, the node is recreated if another client
    /// deletes it.
    ///
    /// With ``MemberNames/id``, only one member at a time can have a given `id`. Like a ``Grant``,
    /// its ownership is confirmed through the leader, so `body` is cancelled before the session can
    /// expire. A member that claims no exclusive role can pass `isExclusive: false` instead.
    ///
    /// - Parameters:
    ///   - id: nil lets the server assign a sequential id, such as `member-0000000007`.
    ///   - data: information for others, such as an address.
    ///   - whenTaken: whether to wait while another member has the id, as after a quick restart.
    ///   - body: receives the member's node, to change its data.
    /// - Throws: ``RecipeError/nameTaken(_:)``, ``RecipeError/lockLost(_:)`` in a shutdown or if
    ///   the id was not confirmed in time, the client's error, or the error of `body`.
    public func withMembership<Result: Sendable>(
        _ id: String? = nil, _ data: [UInt8] = [], whenTaken: PersistentNode.WhenTaken = .fail,
        @_inheritActorContext _ body: @escaping @Sendable (PersistentNode) async throws -> Result
    ) async throws -> Result {
        try await withMembership(id, data, isExclusive: true, whenTaken: whenTaken, body)
    }

    /// Joins, runs `body`, and leaves, with or without an exclusive claim to the id.
    ///
    /// - `isExclusive`: pass false if the member only announces itself. `body` then keeps
    ///   running through an outage, until the client learns that its session has expired. By then
    ///   another process may have joined under the same id.
    public func withMembership<Result: Sendable>(
        _ id: String? = nil, _ data: [UInt8] = [], isExclusive: Bool,
        whenTaken: PersistentNode.WhenTaken = .fail,
        @_inheritActorContext _ body: @escaping @Sendable (PersistentNode) async throws -> Result
    ) async throws -> Result {
        let (name, isSequential) = names.name(for: id)
        let naming: PersistentNode.Naming =
            isSequential ? .sequential : names == .id && isExclusive ? .exclusive : .fixed
        return try await PersistentNode.withNode(
            zk, at: path.child(validating: name), names == .party ? Array((id ?? name).utf8) : data,
            naming: naming, whenTaken: whenTaken, parents: parents, body)
    }

    /// Joins with text as the member's data, runs `body`, and leaves.
    public func withMembership<Result: Sendable>(
        _ id: String? = nil, _ text: String, whenTaken: PersistentNode.WhenTaken = .fail,
        @_inheritActorContext _ body: @escaping @Sendable (PersistentNode) async throws -> Result
    ) async throws -> Result {
        try await withMembership(id, Array(text.utf8), whenTaken: whenTaken, body)
    }

    /// Joins with text as the member's data, with or without an exclusive claim to the id.
    public func withMembership<Result: Sendable>(
        _ id: String? = nil, _ text: String, isExclusive: Bool,
        whenTaken: PersistentNode.WhenTaken = .fail,
        @_inheritActorContext _ body: @escaping @Sendable (PersistentNode) async throws -> Result
    ) async throws -> Result {
        try await withMembership(
            id, Array(text.utf8), isExclusive: isExclusive, whenTaken: whenTaken, body)
    }

    /// The current members in the order in which they joined, or by path where one transaction
    /// created several.
    public func members() async throws -> [Member] {
        Self.members(try await zk.childNodes(of: [path]) { $0 != path && zk.skips($0) }, names)
    }

    /// Yields the current members, then the updated members after each change.
    public var changes: Updates<[Member]> {
        Updates { [zk, path, names] in
            var copy = TreeCopy(zk, path, .children)
            return {
                try await copy.next()
                return Self.members(copy.nodes.values, names)
            }
        }
    }

    private static func members(
        _ nodes: some Sequence<CachedNode>, _ names: MemberNames
    ) -> [Member] {
        nodes.compactMap { node in
            names.id(of: node).map { id in
                Member(
                    id: id, data: node.data, node: node.path,
                    session: SessionID(node.stat.ephemeralOwner), joined: node.stat.czxid)
            }
        }.sorted { ($0.joined, $0.node) < ($1.joined, $1.node) }
    }
}
