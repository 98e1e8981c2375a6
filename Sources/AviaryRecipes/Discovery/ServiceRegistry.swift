public import AviaryClient

/// Services and the addresses of their instances.
///
/// ```swift
/// let registry = ServiceRegistry(zk, at: "/discovery")
/// try await registry.withInstance(ServiceInstance("web", address: "10.0.0.9", port: 8080)) { _ in
///     …
/// }
/// ```
///
/// Layout, as with Curator's discovery: `<base>/<service>/<id>` with the instance in JSON, below
/// containers. Writes: two to register, one to leave. Notifications: one for each change and each
/// ``ServiceProvider``.
public struct ServiceRegistry: Sendable {
    public let base: Path
    private let zk: ZooKeeper

    public init(_ zk: ZooKeeper, at base: Path) {
        self.zk = zk
        self.base = base
    }

    // MARK: registration

    /// Registers an instance while `body` runs and the session is alive.
    ///
    /// - `body`: is cancelled when the session ends; start again with a new session.
    /// - Throws: ``RecipeError/nameTaken(_:)``; `.invalidArgument` for an instance that is not
    ///   ``ServiceInstance/Kind/dynamic``; the client's error, or the error of `body`.
    public func withInstance<Result: Sendable>(
        _ instance: ServiceInstance,
        @_inheritActorContext _ body: @escaping @Sendable (ListedInstance) async throws -> Result
    ) async throws -> Result {
        guard instance.kind == .dynamic else {
            throw refusal(
                of: instance, "withInstance needs a dynamic instance: use register")
        }
        let instance = try await stamp(instance)
        let path = path(of: instance)
        return try await PersistentNode.withNode(zk, at: path, instance.json.text) { node in
            try await body(ListedInstance(node: node, time: instance.registrationTime))
        }
    }

    /// A registered instance.
    public struct ListedInstance: Sendable {
        let node: PersistentNode
        let time: Int64

        /// Updates the registered instance, for example to change its payload or disable it. The
        /// name and id do not change.
        public func update(_ instance: ServiceInstance) async throws(ClientError) {
            var instance = instance
            instance.registrationTime = time
            try await node.setData(instance.json.text)
        }
    }

    /// Registers a static or permanent instance until it is unregistered, or updates it.
    public func register(_ instance: ServiceInstance) async throws {
        guard !instance.kind.isEphemeral else {
            throw refusal(
                of: instance, "a dynamic instance ends with its session: use withInstance")
        }
        let instance = try await stamp(instance)
        let codec = Codec<[UInt8]>.bytes
        let node = ConfigurationNode(zk, at: path(of: instance), codec: codec, parents: .container)
        try await node.store(instance.json.text)
    }

    private func refusal(of instance: ServiceInstance, _ detail: String) -> ClientError {
        ClientError(
            .invalidArgument, operation: "register", path: path(of: instance), detail: detail)
    }

    /// Removes an instance, if it exists.
    public func unregister(_ name: String, id: String) async throws(ClientError) {
        try await zk.deleteOnce(base / name / id)
    }

    private func path(of instance: ServiceInstance) -> Path { base / instance.name / instance.id }

    /// Adds the registration time, from the leader's clock.
    private func stamp(_ instance: ServiceInstance) async throws -> ServiceInstance {
        _ = try (base / instance.name).child(validating: instance.id)
        guard instance.registrationTime == 0 else { return instance }
        var instance = instance
        instance.registrationTime = try await zk.withParents(
            of: path(of: instance), .container
        ) { () throws(ClientError) in
            try await zk.leaderTime(in: base / instance.name)
        }
        return instance
    }

    // MARK: lookup

    /// The names of all services, including those without an instance at the moment.
    public func services() async throws(ClientError) -> [String] {
        try await zk.childPaths(of: [base]).map(\.lastComponent).sorted()
    }

    /// The readable instances of a service, including disabled ones.
    public func instances(of name: String) async throws(ClientError) -> ServiceInstances {
        var denied: Set<Path> = []
        let nodes = try await zk.childNodes(of: [base / name]) { path in
            guard path != base / name else { return false }
            denied.insert(path)
            zk.configuration.reportUnreadable?(path)
            return true
        }
        return ServiceInstances(nodes, denied: denied)
    }

    /// Watches a service while `body` runs, and returns its instances from memory.
    ///
    /// - `body`: continues with the last known instances if the session ends.
    public func withProvider<Result>(
        of name: String, _ body: (ServiceProvider) async throws -> Result
    ) async throws -> Result {
        try await TreeCache.withCache(zk, of: base / name, extent: .children, unreadable: .skip) {
            cache in
            try await body(ServiceProvider(name: name, cache: cache))
        }
    }
}

/// The instances of a service, parsed from its nodes.
public struct ServiceInstances: Hashable, Sendable {
    /// The instances, the oldest registration first.
    public var instances: [ServiceInstance] = []
    /// Nodes without a readable instance, with the reason.
    public var unreadable: [Path: String] = [:]

    init(_ snapshot: TreeCache.Snapshot) {
        self.init(snapshot.nodes.values, denied: snapshot.unreadable)
    }

    init(_ nodes: some Sequence<CachedNode>, denied: Set<Path> = []) {
        for path in denied { unreadable[path] = "the node's ACL does not allow reading it" }
        for node in nodes.sorted(by: { $0.stat.czxid < $1.stat.czxid }) {
            do {
                instances.append(try ServiceInstance(try JSON(parsing: node.data)))
            } catch {
                unreadable[node.path] = "\(error)"
            }
        }
    }

    /// The instances that providers return.
    public var enabled: [ServiceInstance] { instances.filter(\.isEnabled) }
}
