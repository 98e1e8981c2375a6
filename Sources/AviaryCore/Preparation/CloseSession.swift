import AviaryWire

extension WritePreparer {
    /// Lists the ephemerals that the session will own when this is applied, and marks them as
    /// deleted for later writes.
    ///
    /// A session may have very many ephemerals, so nodes that no outstanding write has touched get
    /// no record of their own: they count as deleted because their owning session is recorded as
    /// ending.
    /// Source: PrepRequestProcessor.pRequest2Txn, case closeSession, ZooKeeper 3.9.5.
    mutating func prepareCloseSession(
        _ id: SessionID, zxid: Zxid, in tree: borrowing DataTree
    ) -> Txn {
        let owner = NodeOwner.session(id)
        let touched = outstanding.records(of: owner)
        var list = EphemeralList(limit: settings.maximumTransactionBytes)
        var digest: UInt64 = 0
        var cursor = PathCursor()
        // Siblings are usually adjacent, so update the parent once per group of adjacent siblings.
        var parent: (path: [UInt8], lost: Int32) = ([], 0)
        for id in tree.ephemerals[id] ?? [] {
            if cursor.move(to: id, in: tree) {
                loseChildren(parent.lost, of: parent.path, zxid: zxid, in: tree)
                parent = ([UInt8](copying: cursor.path.extracting(first: cursor.parentLength)), 0)
            }
            let path = cursor.path
            // Skip nodes changed by an outstanding write; another session may even have recreated
            // the node.
            if outstanding.find(path, hash: tree.hasher.hash(path)) != nil { continue }
            list.append(path)
            digest &+= tree.digestValue(of: id)
            parent.lost += 1
        }
        loseChildren(parent.lost, of: parent.path, zxid: zxid, in: tree)
        for (path, state) in touched where state.exists {
            list.append(path.bytes.raw)
            loseChildren(
                1, of: Array(path.bytes[..<(path.parentLength ?? 0)]), zxid: zxid, in: tree)
            var gone = state
            gone.exists = false
            note(gone, at: path.bytes.raw, before: state, zxid: zxid, in: tree)
        }
        outstanding.end(owner, digest: digest, zxid: zxid)
        return .closeSession(ephemerals: list.paths)
    }

    private mutating func loseChildren(
        _ count: Int32, of path: [UInt8], zxid: Zxid, in tree: borrowing DataTree
    ) {
        guard count > 0, let before = state(of: path.raw, in: tree) else { return }
        var parent = before
        parent.stat.pzxid = zxid
        parent.numChildren -= count
        note(parent, at: path.raw, before: before, zxid: zxid, in: tree)
    }
}

/// The paths that a closeSession lists, or an empty list if they do not fit into a transaction: an
/// oversized transaction takes an ensemble down (ZOOKEEPER-4306). Without the list every server,
/// including Apache's, finds the same nodes by their owner.
private struct EphemeralList {
    /// One buffer for all paths, so that a list that turns out too long costs no allocation per
    /// path.
    private var bytes: [UInt8] = []
    private var ends: [Int] = []
    private var remainingBytes: Int

    init(limit: Int) {
        let empty = Txn.closeSession(ephemerals: []).byteCount(type: .closeSession)
        remainingBytes = limit - LogEntry.frameByteCount - empty
    }

    mutating func append(_ path: RawSpan) {
        if remainingBytes < 0 { return }
        remainingBytes -= JuteFields.byteCount(of: path)
        bytes.append(path)
        ends.append(bytes.count)
    }

    var paths: [Path] {
        remainingBytes < 0 ? [] : zip([0] + ends, ends).map { Path(Array(bytes[$0..<$1])) }
    }
}
