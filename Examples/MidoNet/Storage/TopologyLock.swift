import AviaryClient
import AviaryRecipes

/// Lets the many instances of the API change the topology one at a time, where the lock's node is there.
///
/// Without it they all go at once, and the versions of the objects reject conflicts. ``TopologyAPI`` creates
/// the node. The layout is that of Curator's `InterProcessSemaphoreMutex`.
struct TopologyLock {
    let zk: ZooKeeper
    let root: Path
    /// How long to wait for others.
    var timeout = Duration.seconds(30)

    var path: Path { root.store("locks") / "zoom-topology" }

    /// - Parameter update: is given what proves that it has the lock, or nil if there is none. Its
    ///   transaction should have the grant's `fence`.
    /// - Throws: `RecipeError.timedOut` if others were too slow, and then nothing was done.
    func run<Result: Sendable>(
        _ update: @escaping @Sendable (Grant?) async throws -> Result
    ) async throws -> Result {
        if try await zk.exists(path) == nil { return try await update(nil) }
        // Otherwise any client could create the parents again, with an ACL that excludes the others.
        let options = LockOptions(parents: .persistent)
        return try await Semaphore(zk, at: path, limit: .fixed(1), options: options).withLease(
            timeout: timeout
        ) {
            try await update($0)
        }
    }
}
