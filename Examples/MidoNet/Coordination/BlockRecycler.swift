import AviaryClient
import AviaryRecipes

/// Removes the blocks of addresses that no host uses any more: once in a period, on whichever host is the
/// first to find it due.
struct BlockRecycler {
    let zk: ZooKeeper
    let root: Path
    var period = Duration.seconds(86_400)

    /// Runs until the task is cancelled.
    func run() async throws {
        let gate = PeriodicGate(zk, at: root / "nat", every: period)
        try await gate.run { try await zk.withRetries { try await recycle() } }
    }

    private func recycle() async throws {
        for router in try await children(root / "nat") {
            for address in try await children(router) {
                _ = try await BlockLeases(zk, at: address).removeIfUnused()
            }
        }
    }

    private func children(_ path: Path) async throws(ClientError) -> [Path] {
        try await zk.getChildren(path).map { path / $0 }
    }
}
