public import AviaryClient

/// State that outlives its writer, and expires unless it is renewed. For example, a router can
/// store its tracked connections here for the router that takes over from it.
///
/// Layout: `<root>/<group>/<key>` with a time to live. Writes: one for each key and group, each
/// time it is stored. Notifications: none. Servers need `extendedTypesEnabled`.
///
/// Each write is replicated to the whole ensemble. For thousands of writes per second, use a
/// database designed for that load.
public struct ExpiringState: Sendable {
    public let root: Path
    private let zk: ZooKeeper
    private let ttl: Duration

    /// - `ttl`: how long a value remains readable after it was stored.
    public init(_ zk: ZooKeeper, at root: Path, ttl: Duration) {
        self.zk = zk
        self.root = root
        self.ttl = ttl
    }

    /// Stores or renews a value in each of these groups.
    public func put(
        _ key: String, _ data: [UInt8], in groups: [String]
    ) async throws(ClientError) {
        let paths = try groups.map { group throws(ClientError) in
            try (root / group).child(validating: key)
        }
        let writes = paths.map { ($0, zk.submit(.setData($0, data))) }
        for (path, write) in writes {
            do throws(ClientError) {
                _ = try await write.value
            } catch {
                guard error.refusal == .noNode || Retry(zk).isTransient(error) else { throw error }
                try await zk.putExpiring(path, data, ttl: ttl)
            }
        }
    }

    /// Removes a value, if it exists.
    public func remove(_ key: String, from groups: [String]) async throws(ClientError) {
        for group in groups { try await zk.deleteOnce(root / group / key) }
    }

    /// The values of a group that have not expired, by the leader's clock.
    public func values(in group: String) async throws(ClientError) -> [String: [UInt8]] {
        let paths = try await zk.childPaths(of: [root / group])
        if paths.isEmpty { return [:] }
        let now = try await zk.leaderTime(in: root)
        // Filter out expired nodes, because the server removes them only periodically.
        let nodes = try await zk.readNodes(paths, skipsDenied: zk.skips).filter { node in
            .milliseconds(now - node.stat.mtime) < ttl
        }
        return nodes.dataByName
    }
}
