import AviaryWire

extension DataTree {
    /// The fixed cost of a node: its slots in the node table and the index, and the overhead of the
    /// allocation for its name and data.
    private static let bytesPerNode = 120
    /// The additional cost of an ephemeral, container or TTL node.
    private static let bytesPerOwner = 96
    private static let bytesPerSession = 256

    /// The memory that the tree takes. It is computed, not measured, so it is the same on every
    /// member and after a restart, and it falls as soon as a node is deleted.
    package var memoryBytes: Int {
        approximateDataSize - parentPathBytes + nodes.count * Self.bytesPerNode
            + (ephemeralCount + reapableCount) * Self.bytesPerOwner + acls.byteCount
            + sessions.count * Self.bytesPerSession
    }

    /// The memory of the caches. Unlike `memoryBytes`, it differs between members.
    package var cacheBytes: Int { parentPaths.byteCount + listings.byteCount }

    /// One node's contribution to `memoryBytes`, excluding its ACL.
    static func memoryBytes(nameLength: Int, dataLength: Int, owner: NodeOwner) -> Int {
        bytesPerNode + nameLength + dataLength + (owner == .none ? 0 : bytesPerOwner)
    }
}
