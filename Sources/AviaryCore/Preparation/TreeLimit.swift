package import AviaryWire

/// The size beyond which the tree may not grow, and the voter whose memory limit sets it.
package struct TreeLimit: Hashable, Sendable {
    package let bytes: Int
    package let server: ServerID
}

/// Refuses writes that would make the tree larger than a voter can hold.
extension WritePreparer {
    /// A full tree may still grow by this fraction of its limit, for small ephemeral nodes and
    /// those below `/zookeeper`: locks, elections and operators keep working.
    private static let reservesPerLimit = 32
    private static let maximumReservedWriteBytes = 2048

    /// A refusal under another limit has a new cause, and is reported at once.
    mutating func limitTree(to limit: TreeLimit?) {
        if limit != treeLimit { fullNotices = NoticePace(perMinute: 1) }
        treeLimit = limit
    }

    /// Call after all other checks of an operation.
    ///
    /// The error is one that clients of all versions know. Java clients before 3.7 have no
    /// exception for `quotaExceeded`.
    ///
    /// - Parameter node: the node after the write.
    mutating func claimMemory(
        _ bytes: Int, at path: RawSpan, for node: NodeState, by requester: Requester,
        in tree: borrowing DataTree
    ) throws(ZooKeeperError) {
        if bytes > 0, let limit = treeLimit, node.isCounted || !Self.isBelowMembers(path) {
            growth.forget(upTo: tree.lastProcessedZxid)
            let wanted = tree.memoryBytes + growth.memoryBytes + bytes
            let excess = wanted - limit.bytes
            if excess > 0, excess > reserve(for: node, growing: bytes, of: limit.bytes) {
                refusedGrowthCount += 1
                if fullNotices.admits(at: requester.time) {
                    notices.append(.treeFull(bytes: wanted - bytes, wanted: bytes, limit: limit))
                }
                throw .systemError
            }
        }
        noteMemory(bytes, by: requester.zxid, in: tree)
    }

    /// The tools need these nodes to replace a member whose limit is too low.
    private static func isBelowMembers(_ path: RawSpan) -> Bool {
        [UInt8](copying: path).starts(with: ReservedPath.config.bytes + [UInt8(ascii: "/")])
    }

    private func reserve(for node: NodeState, growing bytes: Int, of limit: Int) -> Int {
        let isEphemeral = node.stat.owner.session(extendedTypes: settings.extendedTypes) != nil
        let isSmall = max(bytes, node.dataLength) <= Self.maximumReservedWriteBytes
        return isSmall && (isEphemeral || !node.isCounted) ? limit / Self.reservesPerLimit : 0
    }

    mutating func noteMemory(_ bytes: Int, by zxid: Zxid, in tree: borrowing DataTree) {
        if treeLimit == nil || bytes == 0 { return }
        if bytes < 0 { growth.forget(upTo: tree.lastProcessedZxid) }
        growth.add(memoryBytes: bytes, by: zxid)
    }
}
