public import AviaryClient

/// Numbered blocks of a scarce resource, such as ranges of ports, each leased by one session.
///
/// Never-used blocks are leased first, in no particular order. After that, the block that has been
/// free the longest is leased, so that state left over from its previous use has time to expire.
///
/// A lease ends with the session, and its holder is not notified. A process that must stop using a
/// block before its lease ends should take blocks inside an ``ExclusiveClaim`` of the same session:
/// while the claim's ``Grant`` is valid, the session and all its leases exist.
///
/// Layout, as in MidoNet: a persistent `<path>/<block>`, with a child `taken` while the block is
/// leased. Writes: one to lease a block (two if the block is new), and one to release it.
/// Notifications: none.
public struct BlockLeases: Sendable {
    /// A block that belongs to this session until the block is released or the session ends.
    public struct Lease: Hashable, Sendable {
        public let block: Int
        /// The node of the lease. Deleting it frees the block.
        public let node: Path
        let czxid: Zxid
    }

    /// All requested blocks are taken.
    public struct Exhausted: Error, Hashable {
        public let path: Path

        public init(path: Path) {
            self.path = path
        }
    }

    public let path: Path
    private let zk: ZooKeeper

    public init(_ zk: ZooKeeper, at path: Path) {
        self.zk = zk
        self.path = path
    }

    /// Leases one of these blocks.
    ///
    /// - Throws: ``Exhausted``, or the client's error.
    public func take(from blocks: Range<Int>) async throws -> Lease {
        while true {
            let block = try await find(in: blocks)
            let node = path / "\(block)" / "taken"
            do {
                let created = try await zk.createOwn(node, parents: .persistent)
                // The lease outlives this call, so no recipe will delete it.
                zk.recipeNodes.remove(node, czxid: created.stat.czxid)
                return Lease(block: block, node: node, czxid: created.stat.czxid)
            } catch RecipeError.nameTaken {}
        }
    }

    /// Releases a block, retrying after connection loss and ignoring cancellation. Idempotent.
    public func release(_ lease: Lease) async throws(ClientError) {
        try await zk.release(lease.node, czxid: lease.czxid)
    }

    private func find(in blocks: Range<Int>) async throws -> Int {
        // An unreadable block counts as taken.
        var denied: Set<Path> = []
        let skips = { (block: Path) in
            denied.insert(block)
            return zk.skips(block)
        }
        // Most blocks are usually unused, so a random guess avoids a listing.
        if let guess = blocks.randomElement(),
            try await zk.stats(of: [path / "\(guess)"], skipsDenied: skips) == [nil], denied.isEmpty
        {
            return guess
        }
        let known = Set(try await zk.childPaths(of: [path]).map(\.lastComponent))
        if let block = blocks.filter({ !known.contains("\($0)") }).randomElement() { return block }
        let stats = try await zk.stats(of: blocks.map { path / "\($0)" }, skipsDenied: skips)
        let free = zip(blocks, stats).filter {
            $0.1?.numChildren ?? 0 == 0 && !denied.contains(path / "\($0.0)")
        }
        let oldest = free.min { ($0.1?.pzxid ?? .zero) < ($1.1?.pzxid ?? .zero) }
        guard let oldest else { throw Exhausted(path: path) }
        return oldest.0
    }

    /// If no block is leased, deletes all block nodes, which also discards the order in which they
    /// were used. Call this method from a ``PeriodicGate``, so that the nodes of resources that are
    /// no longer used do not accumulate.
    ///
    /// - Returns: whether the blocks were removed; after a lost reply, false even if they were.
    public func removeIfUnused() async throws -> Bool {
        var multi = Multi()
        for block in try await zk.childPaths(of: [path]) { multi.delete(block) }
        multi.delete(path)
        do throws(ClientError) {
            try await zk.retrying { () throws(ClientError) in try await zk.multi(multi) }
            return true
        } catch {
            guard error.refusal == .notEmpty || error.refusal == .noNode else { throw error }
            return false
        }
    }
}
