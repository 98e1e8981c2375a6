public import AviaryClient

/// The state of objects, such as which ports are up on which host. Each object's owner reports its
/// state, which is removed when the owner's session ends.
///
/// ```swift
/// let active = StateKey("active", .last)
/// let state = OwnedState(zk, at: "/state", namespace: hostID)
/// try await state.set(active, of: "Port", portID, to: "eth0")
/// ```
///
/// Layout, as in MidoNet: an ephemeral `<root>/<namespace>/<type>/<id>/<key>` with the value as its
/// data. A multi-valued key has a child `<key>/<value>` for each value instead. Writes: one to set
/// a value, one to remove it. Notifications: one for each change and reader.
public struct OwnedState: Sendable {
    /// The state of an object.
    public struct Value: Hashable, Sendable {
        /// The values. There are several only for a key with ``StateKey/Policy/multiple``.
        public var values: [String]
        /// The session that set the value; nil if there is no value, or if the key is multi-valued.
        public var owner: SessionID?

        public init(values: [String], owner: SessionID?) {
            self.values = values
            self.owner = owner
        }
    }

    public let root: Path
    /// The name of the reporting process, such as a host. Others read its state by this name.
    public let namespace: String
    let zk: ZooKeeper
    private let failFast: ZooKeeper?
    private let objects: Path?

    /// - `failFast`: another session, with a short timeout, for fail-fast keys.
    /// - `objects`: the parent of the objects (`<objects>/<type>/<id>`). If given, setting the
    ///   state of an object that does not exist fails; nil disables this check.
    public init(
        _ zk: ZooKeeper, at root: Path, namespace: String, failFast: ZooKeeper? = nil,
        objects: Path? = nil
    ) {
        self.zk = zk
        self.failFast = failFast
        self.root = root
        self.namespace = namespace
        self.objects = objects
    }

    func path(_ key: StateKey, _ type: String, _ id: String, _ space: String?) -> Path {
        root / (space ?? namespace) / type / id / key.name
    }

    private func session(of key: StateKey) -> ZooKeeper {
        guard key.isFailFast else { return zk }
        guard let failFast else {
            preconditionFailure("a fail-fast key needs a session of its own: pass failFast")
        }
        return failFast
    }

    // MARK: writing

    /// Sets or changes the state of an object.
    ///
    /// - Throws: ``RecipeError/nameTaken(_:)`` if another session set the state first,
    ///   ``RecipeError/gone(_:)`` if there is no such object, or the client's error.
    public func set(_ key: StateKey, of type: String, _ id: String, to value: String) async throws {
        var path = path(key, type, id, nil)
        if key.policy == .multiple { path = try path.child(validating: value) }
        let data = key.policy == .multiple ? [] : Array(value.utf8)
        let object = objects.map { $0 / type / id }
        var retry = Retry(zk)
        while true {
            do throws(ClientError) {
                if try await write(data, to: path, key, object) { return }
            } catch {
                if let object, error.refusal == .noNode, error.failedOperation == 0 {
                    throw RecipeError.gone(object)
                }
                try await retry.wait(after: error, conflicts: [.noNode, .nodeExists, .badVersion])
                if error.refusal == .noNode { try await zk.make(path.parent ?? root, .persistent) }
                continue
            }
            throw RecipeError.nameTaken(path)
        }
    }

    /// - Returns: false if another session owns the key and the policy forbids replacing it.
    private func write(
        _ data: [UInt8], to path: Path, _ key: StateKey, _ object: Path?
    ) async throws(ClientError) -> Bool {
        let session = session(of: key)
        let old = try await session.linearizable(.exists(path))
        var multi = Multi()
        if let object { multi.check(object, version: -1) }
        if let old, old.ephemeralOwner == session.sessionID.rawValue {
            multi.setData(path, data, version: old.version)
        } else {
            if let old {
                if key.policy == .first { return false }
                multi.delete(path, version: old.version)
            }
            // Give the new node a different version than the old one, so that conditional writes
            // that the previous owner still has in flight fail.
            let version = old.map { ($0.version &+ 1) & 3 } ?? 0
            multi.create(path, version == 0 ? data : [], mode: .ephemeral)
            for step in 0..<version { multi.setData(path, step == version - 1 ? data : []) }
        }
        try await session.multi(multi)
        return true
    }

    /// Removes the state that this session has set, if there is any.
    ///
    /// - `value`: the value to remove, for a key with several values.
    /// - Throws: ``RecipeError/nameTaken(_:)`` if another session has set it, or the client's
    ///   error.
    public func remove(
        _ key: StateKey, of type: String, _ id: String, _ value: String = ""
    ) async throws {
        var path = path(key, type, id, nil)
        if key.policy == .multiple { path = path / value }
        let session = session(of: key)
        guard let stat = try await session.stats(of: [path])[0] else { return }
        guard stat.ephemeralOwner == session.sessionID.rawValue else {
            throw RecipeError.nameTaken(path)
        }
        try await session.release(path, czxid: stat.czxid)
    }

    // MARK: reading

    /// The state of an object, in this namespace or another.
    public func value(
        _ key: StateKey, of type: String, _ id: String, in space: String? = nil
    ) async throws -> Value {
        try await zk.first(of: updates(key, of: type, id, in: space))
    }

    /// The current state of an object, then the newest state after each change.
    public func updates(
        _ key: StateKey, of type: String, _ id: String, in space: String? = nil
    ) -> Updates<Value> {
        let path = path(key, type, id, space)
        return Updates { [zk] in
            if key.policy == .multiple {
                var copy = NameCopy(zk, path)
                return {
                    _ = try await copy.next()
                    return Value(values: copy.children.map(\.lastComponent).sorted(), owner: nil)
                }
            }
            var copy = NodeCopy(zk, path)
            return { try await copy.next() ? Value(copy.node) : nil }
        }
    }
}

extension OwnedState.Value {
    init(_ node: CachedNode?) {
        values = node.map { [$0.text] } ?? []
        owner = node.map { SessionID($0.stat.ephemeralOwner) }
    }
}
