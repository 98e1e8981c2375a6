public import AviaryClient

extension ZooKeeper {
    /// The maximum size of a server's listing reply (32 MiB), plus room for its header.
    private static let maximumListingBytes = 33 << 20
    /// The largest listing that a recipe asks for. Nothing can overtake a reply, and this one takes
    /// a second at 2 Mbit/s.
    private static let shortListingBytes = 256 << 10

    /// Reads a node's children with their data and stats, in no particular order. Retries after a
    /// lost reply.
    ///
    /// Aviary and ClickHouse Keeper return an atomic snapshot in one round trip. The children are
    /// instead read one by one, and thus not atomically, if the server is of another kind, if a
    /// child is unreadable, or if the reply would exceed 32 MiB. They are also read one by one if
    /// the session holds a lock, and its link is so slow that one long reply could cost it that lock.
    ///
    /// - `whenUnreadable`: whether a child whose ACL denies the read is an error or is left out.
    public func getChildrenWithData(
        _ path: Path, whenUnreadable: UnreadableNodes = .fail
    ) async throws(ClientError) -> [CachedNode] {
        let skipsDenied = { (node: Path) in node != path && whenUnreadable == .skip }
        if try await supportsListings(.request) {
            if isHolding {
                // Reading in parts is safe on any link, and shows how long one reply would take.
                let start = ContinuousClock.now
                let nodes = try await childNodes(of: [path], skipsDenied: skipsDenied)
                let isLong =
                    nodes.reduce(0) { $0 + $1.stat.dataReplyBytes } > Self.shortListingBytes
                if isLong, .now - start > negotiatedTimeout / 4 { return nodes }
            }
            let (lists, _) = try await list([SizedPath(path: path)], withData: true, .request)
            if let list = lists.first?.list { return list.nodes(below: path) }
        }
        let names = try await readRetrying(.getChildren(path), scope: .request)
        return try await readNodes(names.map { path / $0 }, skipsDenied: skipsDenied)
    }

    /// Reads the children of these nodes in short replies, skipping nodes that do not exist.
    ///
    /// - Parameter skipsDenied: see `readNodes`. It is called for parents too.
    func childNodes(
        of parents: [Path], scope: Retry.Scope = .request,
        skipsDenied: (Path) -> Bool = { _ in false }
    ) async throws(ClientError) -> [CachedNode] {
        let stats = try await stats(of: parents, scope: scope) { _ in true }
        let sized = zip(parents, stats).map {
            SizedPath(path: $0, replyBytes: $1?.listingReplyBytes)
        }
        return try await childNodes(of: sized, scope, skipsDenied: skipsDenied)
    }

    /// With Keeper's extensions, a first listing gives the sizes of a parent's children. A second
    /// one gives their data, if that makes a short reply. All other children are read one by one.
    func childNodes(
        of parents: [SizedPath], _ scope: Retry.Scope, skipsDenied: (Path) -> Bool
    ) async throws(ClientError) -> [CachedNode] {
        let limit = try await supportsListings(scope) ? Self.shortListingBytes : 0
        let isShort = { (target: SizedPath) in target.replyBytes ?? .max <= limit }
        let outlines = try await list(parents.filter(isShort), withData: false, scope)
        var (short, children) = ([SizedPath](), [SizedPath]())
        for (parent, outline) in outlines.lists {
            let sizes = outline.stats.map(\.dataReplyBytes)
            let whole = SizedPath(path: parent, replyBytes: sizes.reduce(0, +))
            if isShort(whole) {
                short.append(whole)
            } else {
                children += zip(outline.names, sizes).map {
                    SizedPath(path: parent.child($0.bytes), replyBytes: $1)
                }
            }
        }
        let contents = try await list(short, withData: true, scope)
        let unlisted = parents.filter { !isShort($0) } + outlines.failed + contents.failed
        let paths = try await childPaths(of: unlisted, scope, skipsDenied: skipsDenied)
        var nodes = contents.lists.flatMap { $0.list.nodes(below: $0.parent) }
        nodes += try await readNodes(children, scope, skipsDenied: skipsDenied)
        nodes += try await readNodes(paths, scope: scope, skipsDenied: skipsDenied)
        return nodes
    }

    private func supportsListings(_ scope: Retry.Scope) async throws(ClientError) -> Bool {
        guard configuration.maximumFrameBytes >= Self.maximumListingBytes else { return false }
        return try await supports(.listWithStatAndData, scope: scope)
    }

    /// Sends one list request for each parent.
    private func list(
        _ parents: [SizedPath], withData: Bool, _ scope: Retry.Scope
    ) async throws(ClientError) -> (lists: [(parent: Path, list: ListReply)], failed: [SizedPath]) {
        var (lists, failed) = ([(parent: Path, list: ListReply)](), [SizedPath]())
        var rest = parents[...]
        while let batch = nextBatch(of: &rest) {
            let pending = batch.map { parent in
                submit(parent.request { .listChildren($0, withData: withData) }, scope: scope)
            }
            for (parent, reply) in zip(batch, pending) {
                do throws(ClientError) {
                    lists.append((parent.path, try await reply.value))
                } catch {
                    // Fall back to plain reads. If the error is not specific to the list request,
                    // those reads will report it too.
                    if error.code == .timedOut || error.code == .cancelled { throw error }
                    failed.append(parent)
                }
            }
        }
        return (lists, failed)
    }
}

extension ListReply {
    fileprivate func nodes(below parent: Path) -> [CachedNode] {
        names.indices.map {
            CachedNode(path: parent.child(names[$0].bytes), data: data[$0] ?? [], stat: stats[$0])
        }
    }
}
