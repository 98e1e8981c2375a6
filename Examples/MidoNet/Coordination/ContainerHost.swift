import AviaryClient
import AviaryRecipes
import MidoNetStorage
import Shared

/// Runs the containers that the scheduler gives to this host.
struct ContainerHost {
    typealias Report = @Sendable (ContainerStatus) async throws -> Void

    /// With a short timeout: when this host fails, its containers are needed elsewhere soon.
    let zk: ZooKeeper
    let host: String
    let root: Path
    var capacity = ContainerCapacity()

    /// Runs until the task is cancelled or the session over.
    ///
    /// - Parameter container: runs a container until the task is cancelled, and reports how that goes, also
    ///   while it stops.
    func run(
        _ container: @escaping @Sendable (ServiceContainer, @escaping Report) async throws -> Void
    ) async throws {
        let own = ObjectStore.topology(zk, root: root).updates(ofAll: ServiceContainer.self)
            .map { [host] containers in containers.filter { $0.host == host } }
        try await PersistentNode.withNode(
            zk, at: root.state(.container, of: Host.typeName, host, by: host),
            try Codec<ContainerCapacity>.json.encode(capacity), whenTaken: .wait
        ) { _ in
            try await forEach(in: own) { given in
                try await PersistentNode.withNode(
                    zk, at: root.state(.status, of: ServiceContainer.typeName, given.id, by: host),
                    whenTaken: .wait
                ) { node in
                    try await run(given, container) { status in
                        // A task that is cancelled has something to say too.
                        try await Task {
                            try await node.setData(Codec<ContainerStatus>.json.encode(status))
                        }.value
                    }
                }
            }
        }
    }

    private func run(
        _ given: ServiceContainer,
        _ container: @escaping @Sendable (ServiceContainer, @escaping Report) async throws -> Void,
        _ report: @escaping Report
    ) async throws {
        // The scheduler's choice alone would not do: a host that is cut off does not learn of the next one.
        let claim = ExclusiveClaim(zk, at: root / "containers" / "running" / given.id)
        do {
            try await zk.withRetries(.includingLostLocks) {
                try await report(ContainerStatus(code: .starting, host: host))
                try await claim.run(host) { _ in try await container(given, report) }
            }
            try await report(ContainerStatus(code: .stopped, host: host))
        } catch {
            if Task.isCancelled { throw error }
            try await report(ContainerStatus(code: .error, host: host, message: "\(error)"))
        }
        // What became of it can be seen until the scheduler takes it away.
        try await untilCancelled()
    }
}
