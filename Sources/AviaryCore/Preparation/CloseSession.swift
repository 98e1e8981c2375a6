import AviaryWire

extension WritePreparer {
    /// Lists the ephemerals that the session will have when this is applied, and takes them out of
    /// what later writes will find.
    ///
    /// A session may have very many, so those that no outstanding write has touched get no record
    /// each: they are known to go by their owner.
    /// Source: PrepRequestProcessor.pRequest2Txn, case closeSession, ZooKeeper 3.9.5.
    mutating func prepareCloseSession(
        _ id: SessionID, zxid: Zxid, in tree: borrowing DataTree
    ) -> Txn {
        let owner = NodeOwner.session(id)
        let touched = outstanding.records(of: owner)
        var list = EphemeralList(limit: settings.maximumTransactionBytes)
        var digest: UInt64 = 0
        var cursor = PathCursor()
        // Siblings come one after the other more often than not.
        var parent: (path: [UInt8], lost: Int32) = ([], 0)
        for id in tree.ephemerals[id] ?? [] {
            if cursor.move(to: id, in: tree) {
                loseChildren(parent.lost, of: parent.path, zxid: zxid, in: tree)
                parent = ([UInt8](copying: cursor.path.extracting(first: cursor.parentLength)), 0)
            }
            let path = cursor.path
            // Touched, or no longer this session's: another may have made it anew since.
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

/// The paths that a closeSession lists, or none if they do not fit: a transaction that nobody can read ends an ensemble
/// (ZOOKEEPER-4306). Without the list every server, Apache's too, finds the same nodes by their owner.
private struct EphemeralList {
    /// All in one, so that a list that turns out too long has cost no allocation for each path.
    private var bytes: [UInt8] = []
    private var ends: [Int] = []
    private var room: Int

    init(limit: Int) {
        let empty = Txn.closeSession(ephemerals: []).byteCount(type: .closeSession)
        room = limit - LogEntry.frameByteCount - empty
    }

    mutating func append(_ path: RawSpan) {
        if room < 0 { return }
        room -= JuteFields.byteCount(of: path)
        bytes.append(path)
        ends.append(bytes.count)
    }

    var paths: [Path] {
        room < 0 ? [] : zip([0] + ends, ends).map { Path(Array(bytes[$0..<$1])) }
    }
}
