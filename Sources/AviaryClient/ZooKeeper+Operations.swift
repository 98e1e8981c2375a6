public import AviaryWire

// Each method submits the request of the same name and awaits its reply.

extension ZooKeeper {
    /// Creates a node. Its parent must exist.
    ///
    /// Null `data` is not the same as empty data. `ttl` applies to the TTL modes: the node is
    /// deleted once it has no children and has been unmodified for this long.
    ///
    /// - Returns: the node, whose path includes the suffix if the mode is sequential.
    @discardableResult
    public func create(
        _ path: Path, _ data: [UInt8]? = [], acl: [ACL] = ACL.clientDefault,
        mode: CreateMode = .persistent, ttl: Duration? = nil
    ) async throws(ClientError) -> CreatedNode {
        try await ask(.create(path, data, acl: acl, mode: mode, ttl: ttl))
    }

    /// Deletes a node that has no children.
    ///
    /// `version` is the expected version; nil matches any.
    public func delete(_ path: Path, version: Int32? = nil) async throws(ClientError) {
        try await ask(.delete(path, version: version))
    }

    /// Returns the node's stat, or nil if the node does not exist.
    public func exists(_ path: Path) async throws(ClientError) -> Stat? {
        try await read(.exists(path))
    }

    public func getData(_ path: Path) async throws(ClientError) -> NodeData {
        try await read(.getData(path))
    }

    /// Sets a node's data. `version` is the expected version; nil matches any.
    @discardableResult
    public func setData(
        _ path: Path, _ data: [UInt8]?, version: Int32? = nil
    ) async throws(ClientError) -> Stat {
        try await ask(.setData(path, data, version: version))
    }

    public func getACL(_ path: Path) async throws(ClientError) -> NodeACL {
        try await read(.getACL(path))
    }

    /// Sets a node's ACL. `version` is the expected `aversion`; nil matches any.
    @discardableResult
    public func setACL(
        _ path: Path, _ acl: [ACL], version: Int32? = nil
    ) async throws(ClientError) -> Stat {
        try await ask(.setACL(path, acl, version: version))
    }

    /// The names of the children, unordered.
    public func getChildren(_ path: Path) async throws(ClientError) -> [String] {
        try await read(.getChildren(path))
    }

    public func getChildrenWithStat(_ path: Path) async throws(ClientError) -> NodeChildren {
        try await read(.getChildrenWithStat(path))
    }

    /// Waits until the server has applied all earlier commits, so that a later read sees them.
    public func sync(_ path: Path = .root) async throws(ClientError) {
        try await read(.sync(path))
    }

    /// A read that sees every write which completed before it began, whichever client made it:
    /// `try await zk.linearizable(.getData("/config"))`. Plain reads may lag behind other clients' writes.
    ///
    /// The read is pipelined behind a sync, so it takes one round trip. If the leader runs Apache
    /// ZooKeeper, the result may still be stale during a network partition.
    public func linearizable<Reply>(_ read: Request<Reply>) async throws(ClientError) -> Reply {
        // A caller may pass any request, and a write must not be repeated.
        guard retriesReads, !read.operation.opCode.changesData else {
            return try await afterSync(read)
        }
        return try await retrying { () throws(ClientError) in try await afterSync(read) }
    }

    private func afterSync<Reply>(_ read: Request<Reply>) async throws(ClientError) -> Reply {
        let barrier = submit(.sync(.root))
        let reply = submit(read)
        try await barrier.value
        return try await reply.value
    }

    /// Applies the operations atomically.
    ///
    /// - Throws: the error of the operation that failed, with its index in
    ///   ``ClientError/failedOperation``.
    @discardableResult
    public func multi(_ multi: Multi) async throws(ClientError) -> MultiResults {
        try await ask(.multi(multi.fences.isEmpty ? multi : verifyingFences(of: multi)))
    }

    /// Several reads in one request, each with a result of its own.
    public func multiRead(_ reads: MultiRead) async throws(ClientError) -> MultiReadResults {
        try await read(.multiRead(reads))
    }

    /// This session's ephemeral nodes whose paths begin with the prefix, unordered.
    public func getEphemerals(prefix: Path? = nil) async throws(ClientError) -> [Path] {
        try await read(.getEphemerals(prefix: prefix))
    }

    /// How many nodes are below the node, at any depth.
    public func getAllChildrenNumber(_ path: Path) async throws(ClientError) -> Int {
        try await read(.getAllChildrenNumber(path))
    }

    /// The identities that this connection is authenticated as, without secrets.
    public func whoAmI() async throws(ClientError) -> [Identity] {
        try await read(.whoAmI())
    }

    /// Authenticates this connection and all later ones with a credential.
    ///
    /// - Throws: if the server rejects the credential, which ends the session for this client.
    public func addAuth(scheme: String, _ credential: [UInt8]) async throws(ClientError) {
        try await ask(.addAuth(scheme: scheme, credential))
    }

    /// The ensemble's configuration, from `/zookeeper/config` regardless of the chroot.
    public func getConfig() async throws(ClientError) -> NodeData {
        try await read(.getConfig())
    }

    /// Reconfigures the ensemble incrementally. `joining` lists `server.N=host:port:port;port`
    /// entries, and `leaving` lists server ids.
    ///
    /// `version` is the expected configuration version; nil matches any.
    @discardableResult
    public func reconfig(
        joining: [String], leaving: [String], version: Int64? = nil
    ) async throws(ClientError) -> NodeData {
        try await ask(.reconfig(joining: joining, leaving: leaving, version: version))
    }

    /// Replaces the ensemble's entire membership.
    @discardableResult
    public func reconfig(
        members: [String], version: Int64? = nil
    ) async throws(ClientError) -> NodeData {
        try await ask(.reconfig(members: members, version: version))
    }
}

// MARK: watches

extension ZooKeeper {
    /// Returns the node's data, and a one-shot watch that fires when the data changes or the node
    /// is deleted.
    public func getDataAndWatch(_ path: Path) async throws(ClientError) -> Watched<NodeData> {
        try await read(.getDataAndWatch(path))
    }

    /// Returns the node's stat (nil if it does not exist), and a one-shot watch that fires when the
    /// node is created or deleted, or its data changes.
    public func existsAndWatch(_ path: Path) async throws(ClientError) -> Watched<Stat?> {
        try await read(.existsAndWatch(path))
    }

    /// Returns the node's children, and a one-shot watch that fires when a child is created or
    /// deleted, or the node is deleted.
    public func getChildrenAndWatch(
        _ path: Path
    ) async throws(ClientError) -> Watched<NodeChildren> {
        try await read(.getChildrenAndWatch(path))
    }

    /// Returns the ensemble's configuration, and a one-shot watch that fires when it changes.
    public func getConfigAndWatch() async throws(ClientError) -> Watched<NodeData> {
        try await read(.getConfigAndWatch())
    }

    /// Adds a persistent watch on a node or a subtree. The node need not exist.
    public func addWatch(
        _ path: Path, mode: AddWatchMode = .persistent
    ) async throws(ClientError) -> Watch {
        try await read(.addWatch(path, mode: mode))
    }

    /// Removes all of this session's watches of the given kind on the path. To remove a single
    /// ``Watch``, drop it.
    ///
    /// - Throws: `.noWatcher` if the server had no such watch.
    public func removeWatches(
        _ path: Path, kind: WatchKind = .any
    ) async throws(ClientError) {
        try await ask(.removeWatches(path, kind: kind))
    }

    /// Whether the server has a watch of this kind on the path for this connection.
    public func checkWatches(
        _ path: Path, kind: WatchKind = .any
    ) async throws(ClientError) -> Bool {
        try await ask(.checkWatches(path, kind: kind))
    }
}
