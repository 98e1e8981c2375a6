import AviaryClient
import AviaryCore
import AviaryWire
import Synchronization

/// The nodes of one benchmark, all below a root node that the benchmark creates. It never deletes
/// any other node.
struct BenchNodes: Sendable {
    let root: Path
    /// The nodes that are created before the measurement.
    let prepared: [Path]
    /// The data written to each node.
    let data: [UInt8]
    private let begun = Begun()

    /// The number of `prepared` nodes whose creation has started, and which cleanup must delete.
    private final class Begun: Sendable {
        let count = Atomic<Int>(0)
    }

    private static let requestTimeout = Duration.seconds(30)

    /// Creates the root, under an unused name.
    init(_ plan: BenchPlan, _ zk: ZooKeeper) async throws(ClientError) {
        var random = SystemRandomNumberGenerator()
        var root = Self.randomRoot(&random)
        while true {
            do throws(ClientError) {
                _ = try await zk.submit(.create(root), timeout: Self.requestTimeout).value
                break
            } catch  where error.refusal == .nodeExists {
                root = Self.randomRoot(&random)
            }
        }
        self.root = root

        // The system's generator would make a system call for each byte.
        var bytes = SeededRandom(seed: random.next())
        data = (0..<plan.size).map { _ in UInt8(truncatingIfNeeded: bytes.next()) }
        let count = plan.workload == .watch ? 1 : plan.workload.needsNodes ? plan.nodes : 0
        // Every workload picks a random node from this list, even if it does not use the node, so
        // the list must not be empty.
        prepared = count == 0 ? [root] : (0..<count).map { root / "n\($0)" }
    }

    private static func randomRoot(_ random: inout SystemRandomNumberGenerator) -> Path {
        Path("/aviary-bench-" + String(random.next(), radix: 16))
    }

    func created(_ number: Int, by connection: Int) -> Path { root / "c\(connection)-\(number)" }

    func prepare(_ zk: ZooKeeper) async throws(ClientError) {
        guard prepared.first != root else { return }
        try await ask(zk, prepared) { path in
            begun.count.add(1, ordering: .relaxed)
            return .create(path, data)
        }
    }

    /// Deletes the prepared nodes and the root.
    func remove(_ zk: ZooKeeper) async throws(ClientError) {
        try await remove(prepared.prefix(begun.count.load(ordering: .relaxed)), zk)
        try await remove([root], zk)
    }

    /// Deletes these nodes, ignoring any that do not exist.
    func remove(
        _ paths: some RandomAccessCollection<Path>, _ zk: ZooKeeper
    ) async throws(ClientError) {
        try await ask(zk, paths, ignoring: .noNode) { .delete($0) }
    }

    /// Sends one request for each path.
    private func ask<Reply: Sendable>(
        _ zk: ZooKeeper, _ paths: some RandomAccessCollection<Path>,
        ignoring: ZooKeeperError? = nil,
        _ request: (Path) -> Request<Reply>
    ) async throws(ClientError) {
        try await zk.forEach(
            paths, timeout: Self.requestTimeout, request: { request($0) },
            receive: { _, outcome throws(ClientError) in
                guard case .failure(let error) = outcome else { return }
                if ignoring == nil || error.refusal != ignoring { throw error }
            })
    }
}
