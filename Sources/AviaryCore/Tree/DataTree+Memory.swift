import AviaryWire

extension DataTree {
    /// What a node is charged beside its name and data: as much as a loose one takes. Members compare
    /// their limits in these units.
    private static let bytesPerNode = 120
    /// The additional charge for an ephemeral, container or TTL node.
    private static let bytesPerOwner = 96
    /// How much less than those charges a packed node and an owner take.
    private static let savingPerPackedNode = 48
    private static let savingPerOwner = 40
    private static let bytesPerSession = 256

    /// The memory that the tree is charged. It is computed, not measured, so it is the same on every
    /// member and after a restart, and it falls as soon as a node is deleted.
    package var memoryBytes: Int {
        approximateDataSize - parentPathBytes + nodes.count * Self.bytesPerNode
            + (ephemeralCount + reapableCount) * Self.bytesPerOwner + acls.byteCount
            + sessions.count * Self.bytesPerSession
    }

    /// How much less than `memoryBytes` the tree takes on this member.
    var savedBytes: Int {
        (nodes.count - nodes.looseCount) * Self.savingPerPackedNode
            + (ephemeralCount + reapableCount) * Self.savingPerOwner
    }

    /// The memory of the caches. Unlike `memoryBytes`, it differs between members.
    package var cacheBytes: Int { parentPaths.byteCount + listings.byteCount }

    /// One node's contribution to `memoryBytes`, excluding its ACL.
    static func memoryBytes(nameLength: Int, dataLength: Int, owner: NodeOwner) -> Int {
        bytesPerNode + nameLength + dataLength + (owner == .none ? 0 : bytesPerOwner)
    }
}
