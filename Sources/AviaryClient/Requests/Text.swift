public import AviaryWire

// Overloads that take text instead of bytes, and send it as UTF-8. They are disfavored so that a
// reference without arguments, such as `zk.setData`, resolves to the overload for bytes.

extension ZooKeeper {
    /// Creates a node with text as its data.
    @discardableResult
    @_disfavoredOverload
    public func create(
        _ path: Path, _ text: String, acl: [ACL] = ACL.clientDefault,
        mode: CreateMode = .persistent,
        ttl: Duration? = nil
    ) async throws(ClientError) -> CreatedNode {
        try await create(path, Array(text.utf8), acl: acl, mode: mode, ttl: ttl)
    }

    /// Sets a node's data to text. `version` is the expected version; nil matches any.
    @discardableResult
    @_disfavoredOverload
    public func setData(
        _ path: Path, _ text: String, version: Int32? = nil
    ) async throws(ClientError) -> Stat {
        try await setData(path, Array(text.utf8), version: version)
    }

    /// Authenticates this connection and all later ones with a credential:
    /// `addAuth(scheme: "digest", "user:password")`.
    ///
    /// - Throws: if the server rejects the credential, which ends the session for this client.
    @_disfavoredOverload
    public func addAuth(scheme: String, _ credential: String) async throws(ClientError) {
        try await addAuth(scheme: scheme, Array(credential.utf8))
    }
}

extension Request where Reply == CreatedNode {
    /// Creates a node with text as its data.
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
    /// Sets a node's data to text. `version` is the expected version; nil matches any.
    @_disfavoredOverload
    public static func setData(_ path: Path, _ text: String, version: Int32? = nil) -> Request {
        setData(path, Array(text.utf8), version: version)
    }
}

extension Request where Reply == Void {
    /// Authenticates this connection and all later ones with a credential.
    @_disfavoredOverload
    public static func addAuth(scheme: String, _ credential: String) -> Request {
        addAuth(scheme: scheme, Array(credential.utf8))
    }
}

extension Multi {
    /// Creates a node with text as its data.
    @discardableResult
    @_disfavoredOverload
    public mutating func create(
        _ path: Path, _ text: String, acl: [ACL] = ACL.clientDefault,
        mode: CreateMode = .persistent,
        ttl: Duration? = nil
    ) -> Result<CreatedNode> {
        create(path, Array(text.utf8), acl: acl, mode: mode, ttl: ttl)
    }

    /// Sets a node's data to text. `version` is the expected version; nil matches any.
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
