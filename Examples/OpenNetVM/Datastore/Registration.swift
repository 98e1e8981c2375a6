public import AviaryClient
import AviaryRecipes

/// A manager's entries in the datastore. They last as long as its session, so each manager needs its own.
///
/// After an error with an unknown outcome, or `noNode`, register again with a new session.
public struct Registration: Sendable {
    /// The session's id.
    public let id: String
    private let zk: ZooKeeper
    private var pauseEnds: [Int: ContinuousClock.Instant] = [:]
    /// The nodes of this host's network functions, by service.
    private var functions: [Int: [Path]] = [:]
    private var published: [Path: Statistics] = [:]

    init(_ zk: ZooKeeper) {
        id = "\(zk.sessionID)"
        self.zk = zk
    }

    /// Lists a host as a manager while `body` runs.
    public static func withManager<Result: Sendable>(
        _ zk: ZooKeeper, address: MACAddress,
        _ body: @escaping @Sendable (inout Registration) async throws -> Result
    ) async throws -> Result {
        try await zk.waitUntilConnected()
        // No other process can want this name, so the manager continues until its session ends.
        return try await PersistentNode.withNode(
            zk, at: "/managers/\(zk.sessionID)", Array("\(address)".utf8), parents: .persistent
        ) { _ in
            var registration = Registration(zk)
            return try await body(&registration)
        }
    }

    /// All managers of the cluster.
    ///
    /// - Parameter skipped: receives the nodes that cannot be read or decoded.
    public static func managers(
        _ zk: ZooKeeper, skipped: (Path) -> Void = { _ in }
    ) async throws -> [(id: String, address: MACAddress)] {
        try await zk.decodeChildren(of: "/managers", skipped: skipped) { id, data, _ in
            MACAddress(String(decoding: data, as: UTF8.self)).map { (id, $0) }
        }
    }

    /// Publishes how many instances of each service run here, and withdraws all other services.
    public mutating func register(_ instances: [Int: Int]) async throws(ClientError) {
        for service in Set(instances.keys).union(functions.keys) {
            try await register(service, max(0, instances[service, default: 0]))
        }
    }

    /// One transaction: nobody sees a network function without its service, or a service without one.
    private mutating func register(_ service: Int, _ count: Int) async throws(ClientError) {
        let known = functions[service, default: []]
        if count == known.count { return }
        var multi = Multi()
        let share: Path = "/services/\(service)/\(id)"
        if known.isEmpty {
            for parent: Path in ["/services/\(service)", "/nf/\(service)"] {
                try await zk.ensurePath(parent)
            }
            multi.create(share, Array("\(count)".utf8), mode: .ephemeral)
        } else if count == 0 {
            multi.delete(share)
        } else {
            multi.setData(share, Array("\(count)".utf8))
        }
        for node in known.dropFirst(count) { multi.delete(node) }
        let new = (known.count..<max(known.count, count)).map { _ in
            multi.create("/nf/\(service)/nf", Statistics.first, mode: .ephemeralSequential)
        }
        let results = try await zk.multi(multi)
        functions[service] = known.prefix(count) + new.map { results[$0].path }
        if count == 0 { functions[service] = nil }
    }

    /// Tells how the network functions do: one transaction for all, and none if nothing has changed.
    public mutating func publish(_ statistics: (_ service: Int, _ instance: Int) -> Statistics)
        async throws
    {
        var news: [Path: Statistics] = [:]
        for (service, nodes) in functions {
            for (index, node) in nodes.enumerated() {
                news[node] = statistics(service, index + 1)
            }
        }
        var multi = Multi()
        for (node, statistics) in news where published[node] != statistics {
            multi.setData(node, try statistics.data)
        }
        if multi.isEmpty { return }
        if try await write(multi) { published = news }
    }

    /// - Returns: false if the connection broke. That is no matter: there is news again soon.
    private func write(_ multi: Multi) async throws(ClientError) -> Bool {
        do throws(ClientError) {
            try await zk.multi(multi)
            return true
        } catch  where error.code == .connectionLost {
            return false
        }
    }

    /// Whether this manager may scale a service now. In each period, one manager of the cluster may.
    public mutating func mayScale(_ service: Int, every period: Duration) async throws -> Bool {
        guard pauseEnds[service, default: .now] <= .now else { return false }
        let gate = PeriodicGate(zk, at: "/services/\(service)", every: period)
        guard case .closed(let rest) = try await gate.pass() else { return true }
        pauseEnds[service] = .now + rest
        return false
    }

    /// Asks the manager with the most free cores, if there is one, to start an instance.
    public func requestInstance(of service: Int) async throws {
        let functions = try await NetworkFunction.all(zk).filter { $0.statistics.freeCores > 0 }
        if let freest = functions.max(by: { $0.statistics.freeCores < $1.statistics.freeCores }) {
            try await DistributedQueue(zk, at: "/scale" / freest.manager).put("\(service)")
        }
    }

    /// Takes the requests to this manager, and those to managers that have left.
    public func takeRequests(_ start: (_ service: Int) -> Void) async throws {
        for manager in try await zk.childrenIfAny("/scale") {
            do {
                if manager != id, try await zk.exists("/managers" / manager) != nil { continue }
                while let service = try await DistributedQueue(zk, at: "/scale" / manager)
                    .takeIfAny()
                {
                    if let service = Int(service) { start(service) }
                }
            } catch let error as ClientError where error.refusal == .noAuth {
                // The queue belongs to somebody else.
            }
        }
    }
}
