import AviaryClient
import AviaryRecipes
import Daemons
import Shared

extension GatewaySystem {
    /// Answers clients until the task is cancelled, and schedules calculations while it leads.
    func runGateway(on address: NetworkAddress = .loopback) async throws {
        try await configureMissingServices()
        try await withAnswers(on: address, answer) { me in
            while true {
                try await zk.withRetries(.includingLostLocks) {
                    try await LeaderLatch(zk, at: Self.election, id: me).run { _ in
                        try await schedule()
                    }
                }
            }
        }
    }

    /// Has a calculation done by the replica that is the least busy, and by the next one if that dies.
    ///
    /// - Parameter isPatient: whether to wait while there is none.
    /// - Throws: `NobodyThere`.
    func finish(
        _ calculation: String, by service: String, isPatient: Bool = true
    ) async throws -> String {
        try await group(of: service).ask(calculation, isPatient: isPatient) { members in
            // Loads are published with a delay, so a burst would all go to the first of equals.
            members.compactMap(Replica.init).shuffled().sorted { $0.status.busy < $1.status.busy }
                .map { ($0.member, $0.status.address) }
        }
    }

    /// Each of the three services passes its results to the next.
    private func configureMissingServices() async throws {
        for (index, service) in Gateway.services.enumerated() {
            let initial = ServiceConfiguration(
                reads: "\(service)-1", next: Gateway.services.dropFirst(index + 1).first)
            let data = try Codec.json.encode(initial)
            do throws(ClientError) {
                try await zk.create(Self.configurations / service, data, parents: .persistent)
            } catch {
                guard error.refusal == .nodeExists else { throw error }
            }
        }
    }

    /// Assigns every unfinished calculation, including those that an earlier leader has assigned. That
    /// needs no fence: of two replicas with one calculation, only one can record the next step.
    private func schedule() async throws {
        try await TreeCache.withCache(zk, of: Self.calculations, extent: .children) { cache in
            try await withSupervisedTasks { group in
                var seen: Set<Path> = []
                for try await _ in cache.updates {
                    let nodes = cache.children(of: Self.calculations)
                    for node in nodes where !seen.contains(node.path) && isUnfinished(node) {
                        group.addTask { try await assign(node.path, in: cache) }
                    }
                    seen = Set(nodes.map(\.path))
                }
            }
        }
    }

    private func isUnfinished(_ node: CachedNode) -> Bool {
        do {
            return try !Codec<Calculation>.json.decode(node.data).isFinished
        } catch {
            // A client that asks for its result gets the reason.
            return false
        }
    }

    /// Returns when the calculation is finished or removed.
    private func assign(_ path: Path, in cache: TreeCache) async throws {
        guard let service = Self.service(ofCalculation: path.lastComponent) else { return }
        try await first(
            { _ = try await finish(path.lastComponent, by: service) },
            { for try await _ in cache.updates where cache[path] == nil { return } })
    }
}
