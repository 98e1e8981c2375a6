import AviaryWire

/// Values that a leader computed for each create, setData and delete that it proposed, so that
/// applying them repeats neither the look-up nor the checksum. Learners and log replay have no
/// prepared values.
struct PreparedWrites: ~Copyable, Sendable {
    struct Write: Sendable {
        let zxid: Zxid
        /// The target node of a setData or delete, or the parent node of a create; `.none` if that
        /// node was not in the tree yet.
        let node: NodeID
        /// See `NodeDigest.content`.
        let content: CRC32
        /// For a setData, the node's previous contribution to the digest. The new contribution is
        /// recomputed, as a check.
        var digestBefore: UInt64?

        var knownNode: NodeID? { node == .none ? nil : node }
    }

    private var writes = Backlog<Write>()

    mutating func append(_ write: Write) { writes.append(write) }

    /// The values for the next operation of a transaction.
    mutating func take(of zxid: Zxid) -> Write? { writes.popFirst { $0.zxid == zxid } }

    /// Drops the values of the last transaction, which has failed.
    mutating func takeBack(_ zxid: Zxid) {
        while writes.last?.zxid == zxid { writes.removeLast() }
    }
}
