import AviaryBulkTools
import AviaryClient
import AviaryRecipes

/// Finds the holders, waiters or members at a path, in the layout of whichever recipe uses it.
struct MemberListing {
    struct Member {
        enum State: String { case holds, waits, member }

        let node: Path
        let state: State
        let text: String
        let session: SessionID
        let token: Int64
    }

    let zk: ZooKeeper

    func members(at path: Path) async throws(ClientError) -> [Member] {
        let listing = zk.submit(.getChildren(path))
        guard let names = try await listing.valueUnlessMissing?.sorted() else { return [] }
        // An exclusive claim is a single node, and its waiters create none.
        if names.isEmpty { return try await ephemerals([path], .holds) }
        let hasLeases = names.contains { $0.contains("-lease-") }
        if hasLeases, path.lastComponent == "leases", let parent = path.parent {
            return try await semaphore(at: parent)
        }
        let line = try await Lock(zk, at: path).contenders()
        if !line.isEmpty { return line.map { Member($0, $0.isHolding ? .holds : .waits) } }
        let children = names.map { path / $0 }
        let group = try await ephemerals(children, .member)
        if !group.isEmpty { return try await kazooSemaphore(at: path, children) ?? group }
        if names.contains("leases") { return try await semaphore(at: path) }
        let blocks = children.filter { Int($0.lastComponent) != nil }
        return try await ephemerals(blocks.map { $0 / "taken" }, .holds)
    }

    /// Lists a semaphore in Curator's layout, where every contender for the inner lock is waiting
    /// for a lease.
    private func semaphore(at path: Path) async throws(ClientError) -> [Member] {
        // Any limit will do here, because it does not affect the list of current holders.
        let holders = try await Semaphore(zk, at: path, limit: .fixed(1)).holders()
        let waiters = try await Lock(zk, at: path / "locks").contenders()
        return holders.map { Member($0, .holds) } + waiters.map { Member($0, .waits) }
    }

    /// Lists a semaphore in kazoo's layout, where the leases are children of the path, and the
    /// waiters queue at a sibling lock node.
    ///
    /// - Returns: nil if there is no such lock.
    private func kazooSemaphore(at path: Path, _ leases: [Path]) async throws(ClientError)
        -> [Member]?
    {
        guard path != .root, let lock = path.parent.map({ $0 / "\(path.lastComponent)-__lock__" }),
            try await zk.exists(lock) != nil
        else { return nil }
        let waiters = try await Lock(zk, at: lock).contenders()
        return try await ephemerals(leases, .holds) + waiters.map { Member($0, .waits) }
    }

    private func ephemerals(_ paths: [Path], _ state: Member.State) async throws(ClientError)
        -> [Member]
    {
        var members: [Member] = []
        try await zk.forEachExisting(
            paths, request: { Request.getData($0) },
            receive: { path, node in
                guard node.stat.ephemeralOwner != 0 else { return }
                members.append(
                    Member(
                        node: path, state: state, text: node.text,
                        session: SessionID(node.stat.ephemeralOwner),
                        token: node.stat.czxid.rawValue))
            })
        return members
    }
}

extension MemberListing.Member {
    fileprivate init(_ contender: Contender, _ state: State) {
        self.init(
            node: contender.node, state: state, text: contender.text, session: contender.session,
            token: contender.token)
    }
}
