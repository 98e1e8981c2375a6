public import AviaryClient

/// Makes processes wait until another process opens the barrier.
///
/// Layout: one node, which exists while the barrier is closed, as with Curator and kazoo. Writes:
/// one to close, one to open. Notifications: one for each waiting client.
public struct Barrier: Sendable {
    public let path: Path
    private let zk: ZooKeeper

    public init(_ zk: ZooKeeper, at path: Path) {
        self.zk = zk
        self.path = path
    }

    /// Closes the barrier: later calls of ``wait(timeout:)`` block until a client opens it.
    public func close() async throws(ClientError) {
        try await zk.make(path, .persistent)
    }

    /// Opens the barrier, even in a cancelled task.
    public func open() async throws(ClientError) {
        try await zk.deleteOnce(path)
    }

    /// Returns once the barrier is open, or was opened during the wait.
    ///
    /// - Parameter timeout: nil for no limit. With zero, the method checks the barrier without
    ///   waiting.
    /// - Throws: ``RecipeError/timedOut``, or the client's error.
    public func wait(timeout: Duration? = nil) async throws {
        try await zk.waiting(at: path, within: timeout) { [zk, path] mayBlock in
            if mayBlock { return try await zk.untilGone(path) }
            do throws(ClientError) {
                if try await zk.readRetrying(.exists(path)) == nil { return }
            } catch {
                guard zk.skips(path, after: error) else { throw error }
            }
            throw RecipeError.timedOut
        }
    }
}
