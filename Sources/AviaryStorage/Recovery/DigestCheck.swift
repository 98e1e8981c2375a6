import AviaryWire

/// Compares the tree's digest with those recorded in the snapshot and the log.
struct DigestCheck: Sendable {
    /// Before this zxid, a tree from a fuzzy snapshot need not match any digest.
    private var comparedFrom = Zxid.zero
    /// Set if a snapshot's tree does not match its own digest. The snapshot may contain part of the
    /// next transaction, whose replay then resolves the mismatch.
    private var suspect: Zxid?
    private var mismatches = 0
    private var first: Zxid?

    mutating func begin(_ zxid: Zxid, _ trailer: SnapshotReader.Trailer, _ digest: UInt64) {
        // A snapshot received from a leader has no digest, and may be fuzzy. It contains nothing
        // from a later epoch, though, so digests must match from the next epoch on.
        comparedFrom = trailer.digestZxid?.next ?? Zxid(epoch: Int64(zxid.epoch) + 1)
        if trailer.digestZxid == zxid && trailer.digest != digest { suspect = zxid }
    }

    mutating func replayed(_ entry: LogEntry, _ digest: UInt64) {
        guard let expected = entry.digest, expected.version == TxnDigest.currentVersion else {
            return
        }
        if expected.treeDigest == digest {
            comparedFrom = min(comparedFrom, entry.header.zxid)
            suspect = nil
        } else if entry.header.zxid >= comparedFrom {
            mismatches += 1
            if first == nil { first = entry.header.zxid }
        }
    }

    var notes: [String] {
        let mismatches = suspect == nil ? mismatches : mismatches + 1
        guard let first = suspect ?? first else { return [] }
        return [
            "digest mismatch: the tree differs from what other servers had after \(mismatches) transactions, first "
                + "after \(first)"
        ]
    }
}
