import AviaryClient
import AviaryRecipes
import MidoNetStorage

/// Flow state in TTL nodes, `flow-state/<port>/<connection>`, for a small cloud without another server.
///
/// A connection costs six transactions and two nodes. By default the servers delete 10,000 expired nodes a
/// minute, so the whole cloud can sustain 83 new connections a second.
actor ZooKeeperFlowStore: FlowStateStore {
    private static let maximumConcurrentWrites = 200
    /// Counting visits every node, so it happens only after this many connections.
    private static let connectionsBetweenCounts = 1000

    nonisolated let description = "ZooKeeper"
    private let zk: ZooKeeper
    private let state: ExpiringState
    private let probe: Path
    private let maximumNodes: Int
    private var uncounted = 0

    /// - Parameter maximumNodes: keeps a busier cloud from filling the ensemble's memory.
    init(_ zk: ZooKeeper, root: Path, maximumNodes: Int = 100_000) {
        self.zk = zk
        self.maximumNodes = maximumNodes
        state = ExpiringState(zk, at: root / "flow-state", ttl: Connection.storedLifetime)
        probe = root / "flow-state-probe"
    }

    func connect() async throws {
        var multi = Multi()
        multi.create(probe, mode: .persistentWithTTL, ttl: Connection.storedLifetime)
        multi.delete(probe)
        do {
            try await zk.withRetries { try await zk.multi(multi) }
        } catch let error as ClientError where error.refusal == .unimplemented {
            throw FlowStateError(
                "use --flow-store, or set extendedTypesEnabled=true on all servers")
        }
        try await checkNodeCount()
    }

    func save(_ connections: [Connection]) async throws {
        if uncounted >= Self.connectionsBetweenCounts { try await checkNodeCount() }
        uncounted += connections.count
        try await withThrowingTaskGroup(of: Void.self) { [state] group in
            for (index, connection) in connections.enumerated() {
                if index >= Self.maximumConcurrentWrites { try await group.next() }
                group.addTask {
                    try await state.put(
                        "\(connection.sent.packet)", Codec<Connection>.json.encode(connection),
                        in: connection.keys.map(\.port))
                }
            }
            while try await group.next() != nil {}
        }
    }

    func connections(of port: Port.ID) async throws -> [Connection?] {
        try await state.values(in: port).values.map { try? Codec<Connection>.json.decode($0) }
    }

    private func checkNodeCount() async throws {
        uncounted = 0
        do {
            let count = try await zk.withRetries { try await zk.getAllChildrenNumber(state.root) }
            if count >= maximumNodes {
                throw FlowStateError(
                    "\(state.root) has reached its limit of \(maximumNodes) nodes; use --flow-store"
                )
            }
        } catch let error as ClientError where error.refusal == .noNode {}
    }
}
