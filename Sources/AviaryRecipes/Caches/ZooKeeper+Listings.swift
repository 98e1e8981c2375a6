public import AviaryClient

extension ZooKeeper {
    /// The maximum size of a server's listing reply (32 MiB), plus room for its header.
    private static let maximumListingBytes = 33 << 20

    /// Reads a node's children with their data and stats, in no particular order. Retries after a
    /// lost reply.
    ///
    /// Aviary and ClickHouse Keeper return an atomic snapshot in one round trip. The children are
    /// instead read one by one, and thus not atomically, if the server is of another kind, if a
    /// child is unreadable, or if the reply would exceed 32 MiB.
    ///
    /// - Parameter whenUnreadable: whether a child whose ACL denies the read is an error or is left out.
    public func getChildrenWithData(
        _ path: Path, whenUnreadable: UnreadableNodes = .fail
    ) async throws(ClientError) -> [CachedNode] {
        let (nodes, unlisted) = try await listChildren(of: [path], scope: .request)
        if unlisted.isEmpty { return nodes }
        let names = try await readRetrying(.getChildren(path), scope: .request)
        return try await readNodes(names.map { path / $0 }) { _ in whenUnreadable == .skip }
    }

    /// Reads the children of these nodes, skipping nodes that do not exist.
    ///
    /// - Parameter skipsDenied: see `readNodes`. It is called for parents too.
    func childNodes(
        of parents: [Path], scope: Retry.Scope = .request,
        skipsDenied: (Path) -> Bool = { _ in false }
    ) async throws(ClientError) -> [CachedNode] {
        let (nodes, unlisted) = try await listChildren(of: parents, scope: scope)
        let paths = try await childPaths(of: unlisted, scope: scope, skipsDenied: skipsDenied)
        return try await nodes + readNodes(paths, scope: scope, skipsDenied: skipsDenied)
    }

    /// Reads each parent's children with a single list request, if the server supports it.
    ///
    /// - Returns: the children, and the parents that could not be listed this way.
    private func listChildren(
        of parents: [Path], scope: Retry.Scope
    ) async throws(ClientError) -> (nodes: [CachedNode], unlisted: [Path]) {
        guard !parents.isEmpty, configuration.maximumFrameBytes >= Self.maximumListingBytes,
            try await supports(.listWithStatAndData, scope: scope)
        else { return ([], parents) }
        var (nodes, unlisted) = ([CachedNode](), [Path]())
        for start in stride(from: 0, to: parents.count, by: Self.requestsAtOnce) {
            let batch = parents[start...].prefix(Self.requestsAtOnce)
            let pending = batch.map { submit(.listChildren($0, withData: true), scope: scope) }
            for (parent, reply) in zip(batch, pending) {
                do throws(ClientError) {
                    nodes += try await reply.value.nodes(below: parent)
                } catch {
                    // Fall back to plain reads. If the error is not specific to the list request,
                    // those reads will report it too.
                    if error.code == .timedOut || error.code == .cancelled { throw error }
                    unlisted.append(parent)
                }
            }
        }
        return (nodes, unlisted)
    }
}

extension ListReply {
    fileprivate func nodes(below parent: Path) -> [CachedNode] {
        names.indices.map {
            CachedNode(path: parent.child(names[$0].bytes), data: data[$0] ?? [], stat: stats[$0])
        }
    }
}
