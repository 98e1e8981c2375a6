public import AviaryClient

/// Numbered blocks of a scarce resource, such as ranges of ports, each leased by one session.
///
/// Unused blocks are leased first, in no particular order, then the block that has been free for
/// the longest time, so that leftovers of its previous use have time to expire.
///
/// A lease ends with the session, without a notification. A process that must stop in time takes
/// blocks within an ``ExclusiveClaim`` of the same session: while its ``Grant`` is valid, the
/// session and all its leases exist.
///
/// Layout, as in MidoNet: `<path>/<block>`, persistent, and below it `taken` while it is leased.
/// Writes: one to take a block, two for a new one, one to return it. Notifications: none.
public struct BlockLeases: Sendable {
    /// A block that belongs to this session until the block is released or the session ends.
    public struct Lease: Hashable, Sendable {
        public let block: Int
        /// The node of the lease. Deleting it frees the block.
        public let node: Path
        let czxid: Zxid
    }

    /// Another name for ``NoneFree``.
    public typealias Exhausted = NoneFree

    /// All requested blocks are taken.
    public struct NoneFree: Error, Hashable {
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
    /// - Throws: ``NoneFree``, or the client's error.
    public func take(from blocks: Range<Int>) async throws -> Lease {
        while true {
            let block = try await find(in: blocks)
            let node = path / "\(block)" / "taken"
            do {
                let created = try await zk.createOwn(node, parents: .persistent)
                return Lease(block: block, node: node, czxid: created.stat.czxid)
            } catch RecipeError.nameTaken {}
        }
    }

    /// Releases a block, retrying after connection loss and ignoring cancellation. Idempotent.
    public func release(_ lease: Lease) async throws(ClientError) {
        try await zk.release(lease.node, czxid: lease.czxid)
    }

    /// Another name for ``release(_:)``.
    public func giveBack(_ lease: Lease) async throws(ClientError) { try await release(lease) }

    private func find(in blocks: Range<Int>) async throws -> Int {
        // Most blocks are usually unused, so a random guess avoids a listing.
        if let guess = blocks.randomElement(), try await zk.stats(of: [path / "\(guess)"]) == [nil]
        {
            return guess
        }
        let known = Set(try await zk.childPaths(of: [path]).map(\.lastComponent))
        if let block = blocks.filter({ !known.contains("\($0)") }).randomElement() { return block }
        let stats = try await zk.stats(of: blocks.map { path / "\($0)" })
        let free = zip(blocks, stats).filter { $0.1?.numChildren ?? 0 == 0 }
        let oldest = free.min { ($0.1?.pzxid ?? .zero) < ($1.1?.pzxid ?? .zero) }
        guard let oldest else { throw NoneFree(path: path) }
        return oldest.0
    }

    /// Removes all blocks, and the order in which they were used, if no block is leased. Call this
    /// method in a ``PeriodicGate``, so that nodes of unused addresses do not accumulate.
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
