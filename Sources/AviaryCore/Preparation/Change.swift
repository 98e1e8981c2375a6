import AviaryWire

extension WritePreparer {
    /// Source: PrepRequestProcessor.pRequest2Txn, case delete, ZooKeeper 3.9.5.
    mutating func prepareDelete(
        _ request: borrowing VersionRecord, for requester: Requester, in tree: borrowing DataTree,
        into entry: inout LogEntryWriter
    ) throws(ZooKeeperError) {
        let path = request.path
        guard let parentLength = path.parentLength, !path.containsNull,
            !ReservedPath.isUndeletable(path)
        else { throw .badArguments }

        let parentPath = path.extracting(first: parentLength)
        guard let parent = lookUp(parentPath, in: tree) else { throw .noNode }
        try checkAccess(to: parent.state, .delete, writing: path, for: requester, in: tree)

        guard let node = lookUp(path, in: tree) else { throw .noNode }
        try checkVersion(request.version, against: node.state.stat.version)
        if node.state.numChildren > 0 { throw .notEmpty }

        recordDelete(of: path, parentLength, node, below: parent, zxid: requester.zxid, in: tree)
        entry.write(.delete, byteCount: JuteFields.byteCount(of: path)) { $0.write(path) }
    }

    /// Records the deletion of a node and the change to its parent.
    mutating func recordDelete(
        of path: RawSpan, _ parentLength: Int, _ node: NodeState, zxid: Zxid,
        in tree: borrowing DataTree
    ) {
        guard let parent = lookUp(path.extracting(first: parentLength), in: tree) else {
            preconditionFailure("a node that exists has a parent")
        }
        let found = FoundNode(state: node, hash: tree.hasher.hash(path))
        recordDelete(of: path, parentLength, found, below: parent, zxid: zxid, in: tree)
    }

    private mutating func recordDelete(
        of path: RawSpan, _ parentLength: Int, _ node: FoundNode, below parent: FoundNode,
        zxid: Zxid, in tree: borrowing DataTree
    ) {
        var shrunk = parent.state
        shrunk.stat.pzxid = zxid
        shrunk.numChildren -= 1
        outstanding.set(
            path.extracting(first: parentLength), hash: parent.hash, to: shrunk,
            before: parent.state, zxid: zxid)

        var gone = node.state
        gone.exists = false
        outstanding.set(path, hash: node.hash, to: gone, before: node.state, zxid: zxid)
        prepared.append(PreparedWrites.Write(zxid: zxid, node: gone.id, content: gone.content))

        let bytes = DataTree.memoryBytes(
            nameLength: path.byteCount - parentLength - 1, dataLength: gone.dataLength,
            owner: gone.stat.owner)
        noteMemory(-bytes, by: zxid, in: tree)
        let quota = quotaRoot(of: path, in: tree)
        noteQuota(of: quota, nodes: -1, bytes: -gone.dataLength, by: zxid, in: tree)
    }

    mutating func prepareSetData(
        _ request: borrowing SetDataRecord, for requester: Requester, in tree: borrowing DataTree,
        into entry: inout LogEntryWriter
    ) throws(ZooKeeperError) {
        let path = request.path.withoutRootSlash
        let hash = tree.hasher.hash(path)
        // An existing node's path is always valid, so validate the path only if the lookup fails.
        guard !request.path.isEmpty, let before = state(of: path, hash: hash, in: tree) else {
            throw request.path.isValidPath ? .noNode : .badArguments
        }
        try checkAccess(to: before, .write, writing: path, for: requester, in: tree)
        if ReservedPath.coversSettings(path) { try checkSettings(request.data, at: path) }
        let length = request.data?.byteCount ?? 0
        var quota: QuotaTable.Place?
        if length != before.dataLength {
            quota = quotaRoot(of: request.path, in: tree)
            try checkQuota(
                of: quota, nodes: 0, bytes: length - before.dataLength, for: requester, in: tree)
        }
        try checkVersion(request.version, against: before.stat.version)
        var node = before
        node.stat.version = Self.version(after: node.stat.version)
        node.stat.mzxid = requester.zxid
        node.stat.mtime = requester.time
        node.dataLength = length
        if length != before.dataLength {
            let bytes = length - before.dataLength
            try claimMemory(bytes, at: request.path, for: node, by: requester, in: tree)
            noteQuota(of: quota, nodes: 0, bytes: bytes, by: requester.zxid, in: tree)
        }
        node.content = NodeDigest.content(path: path, data: request.data)
        let digestBefore = outstanding.set(
            path, hash: hash, to: node, before: before, zxid: requester.zxid)
        prepared.append(
            PreparedWrites.Write(
                zxid: requester.zxid, node: node.id, content: node.content,
                digestBefore: digestBefore))
        let record = SetDataRecord(
            path: request.path, data: request.data, version: node.stat.version)
        entry.write(.setData, byteCount: record.byteCount) { record.write(to: &$0) }
    }

    mutating func prepareSetACL(
        _ request: borrowing SetACLBody, for requester: Requester, in tree: borrowing DataTree,
        into entry: inout LogEntryWriter
    ) throws(ZooKeeperError) {
        guard request.path.isValidPath else { throw .badArguments }
        let path = request.path.withoutRootSlash
        let acl = try storedACL(request.acl, for: requester, in: tree)
        let hash = tree.hasher.hash(path)
        guard let before = state(of: path, hash: hash, in: tree) else { throw .noNode }
        if ReservedPath.coversSettings(path) {
            try checkACL(ofSettings: acl.list, for: requester)
        } else {
            try checkAccess(to: before, .admin, for: requester, in: tree)
        }
        try checkVersion(request.version, against: before.stat.aversion)
        try claimMemory(tree.acls.growth(by: acl), at: path, for: before, by: requester, in: tree)
        var node = before
        node.stat.aversion = Self.version(after: node.stat.aversion)
        outstanding.set(path, hash: hash, to: node, acl, before: before, zxid: requester.zxid)
        let record = SetACLRecord(path: request.path, acl: acl.list, version: node.stat.aversion)
        entry.write(.setACL, byteCount: record.byteCount) { record.write(to: &$0) }
    }

    func prepareCheck(
        _ request: borrowing VersionRecord, for requester: Requester, in tree: borrowing DataTree,
        into entry: inout LogEntryWriter
    ) throws(ZooKeeperError) {
        guard request.path.isValidPath else { throw .badArguments }
        guard let node = state(of: request.path.withoutRootSlash, in: tree) else { throw .noNode }
        try checkAccess(to: node, .read, for: requester, in: tree)
        try checkVersion(request.version, against: node.stat.version)
        let record = VersionRecord(
            path: request.path, version: Self.version(after: node.stat.version))
        entry.write(.check, byteCount: record.byteCount) { record.write(to: &$0) }
    }

    /// Prepares a multi atomically: the first operation that fails, and all later ones, become
    /// errors.
    ///
    /// Source: PrepRequestProcessor.pRequest, case multi, ZooKeeper 3.9.5.
    ///
    /// - Returns: whether all succeed.
    mutating func prepareMulti(
        _ request: borrowing WriteBody, for requester: Requester, in tree: borrowing DataTree,
        into entry: inout LogEntryWriter
    ) -> Bool {
        outstanding.begin()
        var operations = MultiBody(request.reader)
        let gainsByPrefetching =
            tree.nodeCount >= LookupBatch.minimumNodes
            && request.reader.remaining > LookupBatch.maximumBytes
        var prefetched = gainsByPrefetching ? 0 : Int.max
        for index in 0..<request.operationCount {
            if operations.reader.position >= prefetched {
                prefetched = tree.prefetch(setsOf: operations)
            }
            let code = operations.nextOfRead()
            do throws(ZooKeeperError) {
                try prepare(code, &operations.reader, for: requester, in: tree, into: &entry)
                if entry.byteCount > settings.maximumTransactionBytes {
                    entry.dropLast()
                    throw .marshallingError
                }
            } catch {
                outstanding.takeBack(requester.zxid)
                prepared.takeBack(requester.zxid)
                growth.takeBack(requester.zxid)
                let errors = (request.operationCount - index) * LogEntryWriter.errorByteCount
                let isTooLarge = entry.byteCount + errors > settings.maximumTransactionBytes
                if isTooLarge || request.usesExtensions {
                    // No operation will be applied, so replace the earlier records with errors too.
                    // Otherwise the entry would be too large for any server to read, or would still
                    // contain the deletes of a recursive removal.
                    entry.dropAll()
                    for _ in 0..<index { entry.writeError(0) }
                }
                entry.writeError(error.rawValue)
                for _ in index + 1..<request.operationCount {
                    entry.writeError(ZooKeeperError.runtimeInconsistency.rawValue)
                }
                return false
            }
        }
        outstanding.keep()
        return true
    }
}
