import AviaryClient
import AviaryRecipes
import MidoNetStorage

/// All objects, and what is said of them, in memory: for those who decide by the whole, or show it.
struct ClusterView {
    /// The name by which the cluster itself speaks, whichever of its nodes it is.
    static let namespace = "00000000-0000-0000-0000-000000000000"

    private let models: TreeCache
    private let states: TreeCache
    private let root: Path

    static func withView<Result>(
        _ zk: ZooKeeper, root: Path, _ body: (ClusterView) async throws -> Result
    ) async throws -> Result {
        try await TreeCache.withCache(zk, of: root.store("models")) { models in
            try await TreeCache.withCache(zk, of: root.store("state")) { states in
                try await body(ClusterView(models: models, states: states, root: root))
            }
        }
    }

    /// Calls `decide` at first, whenever something is another, and when the time is up that it returned.
    /// Goes on until the task is cancelled or the session over.
    func follow(_ decide: () async throws -> ContinuousClock.Instant?) async throws {
        let (occasions, feed) = AsyncThrowingStream.makeStream(
            of: Void.self, bufferingPolicy: .bufferingNewest(1))
        try await withThrowingDiscardingTaskGroup { group in
            for cache in [models, states] {
                group.addTask {
                    do {
                        for try await _ in cache.updates { feed.yield() }
                        feed.finish()
                    } catch {
                        feed.finish(throwing: error)
                    }
                }
            }
            defer { group.cancelAll() }
            var alarm: ContinuousClock.Instant?
            for try await _ in occasions {
                if let set = alarm, set <= .now { alarm = nil }
                guard let time = try await decide(), time < alarm ?? time + .seconds(1) else {
                    continue
                }
                alarm = time
                group.addTask {
                    do {
                        try await Task.sleep(until: time)
                        feed.yield()
                    } catch is CancellationError {}
                }
            }
        }
    }

    func all<Object: StoredObject>(_ type: Object.Type = Object.self) -> [Object] {
        nodes(of: type).map(\.object)
    }

    /// All objects of a type, with their nodes.
    func nodes<Object: StoredObject>(of type: Object.Type) -> [(object: Object, node: CachedNode)] {
        models.children(of: root.store("models") / type.typeName).compactMap { node in
            // One that cannot be read is no reason to leave the others alone.
            (try? Codec<Object>.json.decode(node.data)).map { ($0, node) }
        }
    }

    /// What is said of an object.
    func state(
        _ key: StateKey, of type: String, _ id: String, by namespace: String = namespace
    ) -> CachedNode? {
        states[root.state(key, of: type, id, by: namespace)]
    }

    func isAlive(_ host: Host.ID) -> Bool {
        state(.alive, of: Host.typeName, host, by: host) != nil
    }

    func isActive(_ port: Port) -> Bool {
        state(.active, of: Port.typeName, port.id, by: port.host ?? "-") != nil
    }

    /// Whether a member of a pool answers those who ask it.
    func isWell(_ member: String) -> Bool {
        state(.status, of: "PoolMember", member)?.text == "ACTIVE"
    }

    /// The host that is a zone's flooding proxy, with its tunnel address.
    func proxy(of zone: VTEPZone.ID) -> CachedNode? {
        state(.floodingProxy, of: VTEPZone.typeName, zone)
    }

    /// The flooding proxy of a VTEP's zone, as its agent has registered it.
    func proxyHost(of vtep: VTEP) -> Host? {
        guard let zone = vtep.zone, let id = proxy(of: zone)?.text.prefix(while: { $0 != "#" })
        else { return nil }
        return all(Host.self).first { $0.id == id }
    }

    /// What the host says that has the container.
    func status(of container: ServiceContainer) -> ContainerStatus? {
        let node = state(
            .status, of: ServiceContainer.typeName, container.id, by: container.host ?? "-")
        return node.flatMap { try? Codec.json.decode($0.data) }
    }

    /// Who says anything at all: hosts, and the cluster.
    var namespaces: [String] { names(root.store("state")) }

    /// The objects of a type of which anything is said.
    func objects(_ type: String, by namespace: String) -> [String] {
        names(root.store("state") / namespace / type)
    }

    private func names(_ path: Path) -> [String] {
        states.children(of: path).map(\.path.lastComponent)
    }
}
