import AviaryWire

extension WritePreparer {
    /// Source: PrepRequestProcessor.pRequest2TxnCreate, ZooKeeper 3.9.5.
    mutating func prepareCreate(
        _ request: borrowing CreateBody, _ code: OpCode, for requester: Requester,
        in tree: borrowing DataTree, into entry: inout LogEntryWriter
    ) throws(ZooKeeperError) {
        guard let mode = CreateMode(rawValue: request.flags) else { throw .badArguments }
        try checkTTL(request, mode, code)
        guard let parentLength = request.path.parentLength, !request.path.containsNull else {
            throw .badArguments
        }
        let acl = try access.stored(request.acl, for: requester.identities)
        let hash = tree.hasher.hash(request.path.extracting(first: parentLength))
        let parent = Parent(pathLength: parentLength, hash: hash)
        guard
            let before = state(
                of: request.path.extracting(first: parentLength), hash: hash, in: tree)
        else { throw .noNode }
        try checkAccess(to: before, .create, writing: request.path, for: requester, in: tree)
        let isEphemeral = code != .createContainer && code != .createTTL && mode.isEphemeral
        let parentCVersion = before.stat.cversion &+ 1
        let ttl = request.ttlMilliseconds ?? 0
        if mode.isSequential {
            let parentPath = request.path.extracting(first: parentLength)
            let number = try nextSequenceNumber(below: parentPath, before, for: requester)
            let path = [UInt8](copying: request.path) + Self.suffix(number)
            let record = CreateRecord(
                path: path.raw, data: request.data, acl: acl, isEphemeral: isEphemeral,
                parentCVersion: parentCVersion, ttlMilliseconds: ttl)
            try prepare(record, code, below: parent, before, for: requester, in: tree, into: &entry)
        } else {
            let record = CreateRecord(
                path: request.path, data: request.data, acl: acl, isEphemeral: isEphemeral,
                parentCVersion: parentCVersion, ttlMilliseconds: ttl)
            try prepare(record, code, below: parent, before, for: requester, in: tree, into: &entry)
        }
    }

    /// The length and hash of the parent's path, which is a prefix of the new node's.
    private struct Parent {
        let pathLength: Int
        let hash: UInt32
    }

    private mutating func prepare(
        _ record: borrowing CreateRecord, _ code: OpCode, below place: Parent,
        _ before: NodeState, for requester: Requester, in tree: borrowing DataTree,
        into entry: inout LogEntryWriter
    ) throws(ZooKeeperError) {
        let path = record.path
        guard path.isValidPath else { throw .badArguments }
        let hash = tree.hasher.hash(path)
        if path.isRoot || state(of: path, hash: hash, in: tree) != nil { throw .nodeExists }
        let parentOwner = before.stat.owner.session(extendedTypes: settings.extendedTypes)
        if parentOwner != nil { throw .noChildrenForEphemerals }
        let dataLength = record.data?.byteCount ?? 0
        let quota = quotaRoot(of: path, in: tree)
        try checkQuota(of: quota, nodes: 1, bytes: dataLength, for: requester, in: tree)
        let stat = StatPersisted(
            createdBy: requester.zxid, at: requester.time,
            owner: record.owner(code, session: requester.session))
        let node = NodeState(
            stat: stat, numChildren: 0, acl: .openToAll,
            content: NodeDigest.content(path: path, data: record.data),
            dataLength: dataLength, isCounted: DataTree.isCounted(path))
        let bytes = DataTree.memoryBytes(
            nameLength: path.byteCount - place.pathLength - 1, dataLength: dataLength,
            owner: stat.owner)
        try claimMemory(
            bytes + tree.acls.growth(by: record.acl), at: path, for: node, by: requester, in: tree)
        noteQuota(of: quota, nodes: 1, bytes: dataLength, by: requester.zxid, in: tree)

        let parentPath = path.extracting(first: place.pathLength)
        var parent = before
        parent.stat.countChild(before.stat.cversion &+ 1, createdBy: requester.zxid)
        parent.numChildren += 1
        outstanding.set(
            parentPath, hash: place.hash, to: parent, before: before, zxid: requester.zxid)
        noteSequenceNumber(parent.stat.cversion, below: parentPath)
        outstanding.set(
            path, hash: hash, to: node, record.acl, before: nil, zxid: requester.zxid)
        prepared.append(
            PreparedWrites.Write(zxid: requester.zxid, node: parent.id, content: node.content))
        entry.write(code, byteCount: record.byteCount(code)) { record.write(code, to: &$0) }
    }

    /// A TTL is valid only with createTTL and a TTL mode.
    private func checkTTL(
        _ request: borrowing CreateBody, _ mode: CreateMode, _ code: OpCode
    ) throws(ZooKeeperError) {
        if mode.isTTL && !settings.extendedTypes { throw .unimplemented }
        guard mode.isTTL == (code == .createTTL) else { throw .badArguments }
        if let ttl = request.ttlMilliseconds, !(1...NodeOwner.maximumTTL).contains(ttl) {
            throw .badArguments
        }
    }

    /// The sequence number, zero-padded to ten digits.
    private static func suffix(_ number: Int32) -> [UInt8] {
        let digits = [UInt8](String(number).utf8)
        return [UInt8](repeating: UInt8(ascii: "0"), count: max(0, 10 - digits.count)) + digits
    }
}
