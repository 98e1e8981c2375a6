import AviaryClient

extension ZooKeeper {
    /// The maximum number of pipelined reads.
    private static let readsAtOnce = 256

    /// Reads the nodes, skipping those that do not exist.
    func readNodes(_ paths: [Path], scope: Retry.Scope = .request) async throws(ClientError)
        -> [CachedNode]
    {
        let replies = try await read(paths, scope) { .getData($0) }
        return zip(paths, replies).compactMap { path, reply in
            reply.map { CachedNode(path: path, data: $0.data, stat: $0.stat) }
        }
    }

    func childPaths(of paths: [Path], scope: Retry.Scope = .request) async throws(ClientError)
        -> [Path]
    {
        let names = try await read(paths, scope) { .getChildren($0) }
        return zip(paths, names).flatMap { path, names in (names ?? []).map { path / $0 } }
    }

    /// Returns the stat of each path; nil for nodes that do not exist.
    func stats(of paths: [Path]) async throws(ClientError) -> [Stat?] {
        try await read(paths, .request) { .exists($0) }.map { $0 ?? nil }
    }

    /// Returns the reply for each path; nil for nodes that do not exist.
    private func read<Reply>(
        _ paths: [Path], _ scope: Retry.Scope, _ request: (Path) -> Request<Reply>
    ) async throws(ClientError) -> [Reply?] {
        var replies: [Reply?] = []
        var rest = paths[...]
        while !rest.isEmpty {
            let pending = rest.prefix(Self.readsAtOnce).map { submit(request($0), scope: scope) }
            for (path, reply) in zip(rest, pending) {
                replies.append(try await readIfExists(request(path), reply, scope: scope))
            }
            rest = rest.dropFirst(Self.readsAtOnce)
        }
        return replies
    }
}

extension [CachedNode] {
    /// The nodes' data by name. Swift treats canonically equivalent names as equal, but servers do
    /// not. If two names collide, the node that was written last wins.
    var dataByName: [String: [UInt8]] {
        let nodes = sorted { ($0.stat.mzxid, $0.path) < ($1.stat.mzxid, $1.path) }
        return Dictionary(nodes.map { ($0.path.lastComponent, $0.data) }) { _, newer in newer }
    }
}
