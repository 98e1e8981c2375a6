import AviaryClient

extension ZooKeeper {
    /// The maximum number of pipelined requests.
    static let requestsAtOnce = 256

    /// Reads the nodes, skipping those that do not exist.
    ///
    /// - Parameter skipsDenied: given a node whose ACL denies the read, returns whether to skip it
    ///   instead of throwing.
    func readNodes(
        _ paths: [Path], scope: Retry.Scope = .request, skipsDenied: (Path) -> Bool = { _ in false }
    ) async throws(ClientError) -> [CachedNode] {
        let replies = try await pipeline(paths, scope, skipsDenied: skipsDenied) { .getData($0) }
        return zip(paths, replies).compactMap { path, reply in
            reply.map { CachedNode(path: path, data: $0.data, stat: $0.stat) }
        }
    }

    func childPaths(
        of paths: [Path], scope: Retry.Scope = .request,
        skipsDenied: (Path) -> Bool = { _ in false }
    ) async throws(ClientError) -> [Path] {
        let names = try await pipeline(paths, scope, skipsDenied: skipsDenied) { .getChildren($0) }
        return zip(paths, names).flatMap { path, names in (names ?? []).map { path / $0 } }
    }

    /// Returns the stat of each path; nil for nodes that do not exist.
    func stats(of paths: [Path]) async throws(ClientError) -> [Stat?] {
        try await pipeline(paths, .request, request: { .exists($0) }).map { $0 ?? nil }
    }

    /// Sends a request that is safe to repeat for each path. The reply is nil for nodes that do not
    /// exist or are skipped.
    func pipeline<Reply>(
        _ paths: [Path], _ scope: Retry.Scope, skipsDenied: (Path) -> Bool = { _ in false },
        request: (Path) -> Request<Reply>
    ) async throws(ClientError) -> [Reply?] {
        var replies: [Reply?] = []
        var rest = paths[...]
        while !rest.isEmpty {
            let pending = rest.prefix(Self.requestsAtOnce).map { submit(request($0), scope: scope) }
            for (path, reply) in zip(rest, pending) {
                do throws(ClientError) {
                    replies.append(try await readIfExists(request(path), reply, scope: scope))
                } catch {
                    guard error.refusal == .noAuth, skipsDenied(path) else { throw error }
                    replies.append(nil)
                }
            }
            rest = rest.dropFirst(Self.requestsAtOnce)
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
