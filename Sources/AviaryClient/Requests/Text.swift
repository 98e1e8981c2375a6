public import AviaryWire

// Wherever bytes are given, text may be: it is sent as UTF-8. These overloads are disfavored so that a
// reference without arguments, such as `zk.setData`, means the one for bytes.

extension ZooKeeper {
    /// Makes a node that holds a text.
    @discardableResult
    @_disfavoredOverload
    public func create(
        _ path: Path, _ text: String, acl: [ACL] = ACL.clientDefault,
        mode: CreateMode = .persistent,
        ttl: Duration? = nil
    ) async throws(ClientError) -> CreatedNode {
        try await create(path, Array(text.utf8), acl: acl, mode: mode, ttl: ttl)
    }

    /// `version`: the one the node must have; nil for any.
    @discardableResult
    @_disfavoredOverload
    public func setData(
        _ path: Path, _ text: String, version: Int32? = nil
    ) async throws(ClientError) -> Stat {
        try await setData(path, Array(text.utf8), version: version)
    }

    /// Adds an identity to this connection, and to each that follows it: `addAuth(scheme: "digest",
    /// "user:password")`.
    ///
    /// - Throws: if the server refuses it, and then the session is over for this client.
    @_disfavoredOverload
    public func addAuth(scheme: String, _ credential: String) async throws(ClientError) {
        try await addAuth(scheme: scheme, Array(credential.utf8))
    }
}

extension Request where Reply == CreatedNode {
    /// A new node that holds a text.
    @_disfavoredOverload
    public static func create(
        _ path: Path, _ text: String, acl: [ACL] = ACL.clientDefault,
        mode: CreateMode = .persistent,
        ttl: Duration? = nil
    ) -> Request {
        create(path, Array(text.utf8), acl: acl, mode: mode, ttl: ttl)
    }
}

extension Request where Reply == Stat {
    /// `version`: the one the node must have; nil for any.
    @_disfavoredOverload
    public static func setData(_ path: Path, _ text: String, version: Int32? = nil) -> Request {
        setData(path, Array(text.utf8), version: version)
    }
}

extension Request where Reply == Void {
    /// Adds an identity to the connection, and to each that follows it.
    @_disfavoredOverload
    public static func addAuth(scheme: String, _ credential: String) -> Request {
        addAuth(scheme: scheme, Array(credential.utf8))
    }
}

extension Multi {
    /// A new node that holds a text.
    @discardableResult
    @_disfavoredOverload
    public mutating func create(
        _ path: Path, _ text: String, acl: [ACL] = ACL.clientDefault,
        mode: CreateMode = .persistent,
        ttl: Duration? = nil
    ) -> Result<CreatedNode> {
        create(path, Array(text.utf8), acl: acl, mode: mode, ttl: ttl)
    }

    /// `version`: the one the node must have; nil for any.
    @discardableResult
    @_disfavoredOverload
    public mutating func setData(
        _ path: Path, _ text: String, version: Int32? = nil
    ) -> Result<Stat> {
        setData(path, Array(text.utf8), version: version)
    }
}

extension AuthCredential {
    @_disfavoredOverload
    public init(scheme: String, credential: String) {
        self.init(scheme: scheme, credential: Array(credential.utf8))
    }
}
