import AviaryClient

extension ZooKeeper {
    /// Up to this many nodes are read without asking for their sizes first.
    private static let maximumUnsizedReads = 2

    /// Reads the nodes, skipping those that do not exist.
    ///
    /// - Parameter skipsDenied: given a node whose ACL denies the read, returns whether to skip it
    ///   instead of throwing.
    func readNodes(
        _ paths: [Path], scope: Retry.Scope = .request, skipsDenied: (Path) -> Bool = { _ in false }
    ) async throws(ClientError) -> [CachedNode] {
        try await readNodes(
            measure(paths, scope, \.dataReplyBytes), scope, skipsDenied: skipsDenied)
    }

    func readNodes(
        _ targets: [SizedPath], _ scope: Retry.Scope, skipsDenied: (Path) -> Bool
    ) async throws(ClientError) -> [CachedNode] {
        let replies = try await pipeline(targets, scope, skipsDenied: skipsDenied) { .getData($0) }
        return zip(targets, replies).compactMap { target, reply in
            reply.map { CachedNode(path: target.path, data: $0.data, stat: $0.stat) }
        }
    }

    func childPaths(of paths: [Path], scope: Retry.Scope = .request) async throws(ClientError)
        -> [Path]
    {
        try await childPaths(of: measure(paths, scope, \.listingReplyBytes), scope) { _ in false }
    }

    func childPaths(
        of parents: [SizedPath], _ scope: Retry.Scope, skipsDenied: (Path) -> Bool
    ) async throws(ClientError) -> [Path] {
        let names = try await pipeline(parents, scope, skipsDenied: skipsDenied) {
            .getChildren($0)
        }
        return zip(parents, names).flatMap { parent, names in
            (names ?? []).map { parent.path / $0 }
        }
    }

    /// Returns the stat of each path; nil for nodes that do not exist or are skipped.
    func stats(
        of paths: [Path], scope: Retry.Scope = .request,
        skipsDenied: (Path) -> Bool = { _ in false }
    ) async throws(ClientError) -> [Stat?] {
        let targets = paths.map { SizedPath(path: $0, replyBytes: Stat.replyBytes) }
        return try await pipeline(
            targets, scope, skipsDenied: skipsDenied, request: { .exists($0) }
        ).map { $0 ?? nil }
    }

    /// Finds out how large the replies for these nodes will be. Missing and unreadable nodes are
    /// kept, so that the read itself decides about them.
    private func measure(
        _ paths: [Path], _ scope: Retry.Scope, _ replyBytes: (Stat) -> Int
    ) async throws(ClientError) -> [SizedPath] {
        guard paths.count > Self.maximumUnsizedReads else {
            return paths.map { SizedPath(path: $0) }
        }
        return zip(paths, try await stats(of: paths, scope: scope, skipsDenied: { _ in true })).map
        {
            SizedPath(path: $0, replyBytes: $1.map(replyBytes) ?? Stat.replyBytes)
        }
    }

    /// Sends a request that is safe to repeat for each path. The reply is nil for nodes that do not
    /// exist or are skipped.
    func pipeline<Reply>(
        _ targets: [SizedPath], _ scope: Retry.Scope, skipsDenied: (Path) -> Bool = { _ in false },
        request: (Path) -> Request<Reply>
    ) async throws(ClientError) -> [Reply?] {
        var replies: [Reply?] = []
        var rest = targets[...]
        while let batch = nextBatch(of: &rest) {
            let pending = batch.map { submit($0.request(request), scope: scope) }
            for (target, reply) in zip(batch, pending) {
                do throws(ClientError) {
                    replies.append(
                        try await readIfExists(target.request(request), reply, scope: scope))
                } catch {
                    guard error.refusal == .noAuth, skipsDenied(target.path) else { throw error }
                    replies.append(nil)
                }
            }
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
