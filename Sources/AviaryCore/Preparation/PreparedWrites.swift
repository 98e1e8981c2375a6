import AviaryWire

/// What a leader has worked out for each create and setData that it proposed, so that applying them repeats neither the
/// look-up nor the checksum. Learners and replays have none.
struct PreparedWrites: ~Copyable, Sendable {
    struct Write: Sendable {
        let zxid: Zxid
        /// The node of a setData, the parent of a create; `.none` if it was not in the tree yet.
        let node: NodeID
        /// See `NodeDigest.content`.
        let content: CRC32
        /// What the node of a setData adds to the digest until then. Its new share is computed again, as a check.
        var digestBefore: UInt64?
    }

    private var writes = Backlog<Write>()

    mutating func append(_ write: Write) { writes.append(write) }

    /// For the next operation of a transaction.
    mutating func take(of zxid: Zxid) -> Write? { writes.popFirst { $0.zxid == zxid } }

    /// The last transaction has failed.
    mutating func takeBack(_ zxid: Zxid) {
        while writes.last?.zxid == zxid { writes.removeLast() }
    }
}
