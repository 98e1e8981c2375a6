public import AviaryClient

/// A node that outlives its owner for some time, for state that a quick restart should find again.
///
/// Layout, as with Curator's `PersistentTtlNode`: the node with the data, and a child `touch` that
/// is refreshed instead of the node itself. Both have the TTL. Writes: two initially, then one
/// every half TTL. Notifications: none; clients that watch the node see only changes to its data.
/// Servers need `extendedTypesEnabled`.
public struct PersistentTTLNode: Sendable {
    public let path: Path
    private let zk: ZooKeeper
    private let ttl: Duration

    /// - `ttl`: how long the node remains after its owner has stopped. By default, the
    ///   server checks for expired nodes every minute.
    public init(_ zk: ZooKeeper, at path: Path, ttl: Duration) {
        self.zk = zk
        self.path = path
        self.ttl = ttl
    }

    /// Creates the node and keeps it until the task is cancelled. It is created again if it is
    /// deleted.
    ///
    /// - Throws: the client's error, for example when the session ends.
    public func run(_ data: [UInt8]) async throws {
        try await put(path, data, parents: .container)
        while true {
            do throws(ClientError) {
                try await put(path / "touch", [], parents: nil)
            } catch {
                guard error.refusal == .noNode else { throw error }
                try await put(path, data, parents: .container)
                continue
            }
            try await Task.sleep(for: ttl / 2, clock: .continuous)
        }
    }

    private func put(_ path: Path, _ data: [UInt8], parents: Parents?) async throws(ClientError) {
        try await zk.retrying(.background) { () throws(ClientError) in
            try await zk.putExpiring(path, data, ttl: ttl, parents: parents)
        }
    }
}
