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
        var acl = try storedACL(request.acl, for: requester, in: tree)

        let parentPath = request.path.extracting(first: parentLength)
        guard let parent = lookUp(parentPath, in: tree) else { throw .noNode }
        do {
            try checkAccess(
                to: parent.state, .create, writing: request.path, for: requester, in: tree)
        } catch {
            if parentLength == 0 { noteRefusal(ofTopLevel: request.path, mode, requester, tree) }
            throw error
        }

        // The record has the substituted ACL, so a member or a tool that applies it needs no such rule.
        var inherits =
            live.aclInheritance.passesOn(from: parentPath) && request.acl.isOpenToAll
        if inherits, parentLength == 0, isClosed(root: parent.state, in: tree),
            let own = try? access.replacement(
                of: aclExaminer.examine(ACL.creatorOnly, besides: tree.acls),
                for: requester.identities)
        {
            // A closed root is readable only so that clients can list it, which is not worth passing on.
            acl = aclExaminer.examine(own, besides: tree.acls)
            inherits = false
        }
        if inherits { acl = outstanding.acl(of: parent.state, tree.acls) }

        // This ACL also protects the settings while a server leads that does not know them.
        if ReservedPath.coversSettings(request.path) {
            try checkCreate(ofSettings: request, code)
            acl = aclExaminer.examine(ACL.readableByAll, besides: tree.acls)
            inherits = false
        }

        let isEphemeral = code != .createContainer && code != .createTTL && mode.isEphemeral
        let parentCVersion = parent.state.stat.cversion &+ 1
        let ttl = request.ttlMilliseconds ?? 0
        if mode.isSequential {
            let number = try nextSequenceNumber(below: parentPath, parent.state, for: requester)
            let path = [UInt8](copying: request.path) + Self.suffix(number)
            let record = CreateRecord(
                path: path.raw, data: request.data, acl: acl.list, isEphemeral: isEphemeral,
                parentCVersion: parentCVersion, ttlMilliseconds: ttl)
            try prepare(
                record, code, below: parent, parentLength, newACL: inherits ? nil : acl,
                for: requester,
                in: tree, into: &entry)
        } else {
            let record = CreateRecord(
                path: request.path, data: request.data, acl: acl.list, isEphemeral: isEphemeral,
                parentCVersion: parentCVersion, ttlMilliseconds: ttl)
            try prepare(
                record, code, below: parent, parentLength, newACL: inherits ? nil : acl,
                for: requester,
                in: tree, into: &entry)
        }
    }

    /// Whether only certain clients may create top-level nodes.
    func isClosed(root: NodeState, in tree: borrowing DataTree) -> Bool {
        !outstanding.acl(of: root, tree.acls).worldPermissions.contains(.create)
    }

    /// - Parameter newACL: the record's ACL; nil if it is inherited from the parent.
    private mutating func prepare(
        _ record: borrowing CreateRecord, _ code: OpCode, below parent: FoundNode,
        _ parentLength: Int, newACL: ExaminedACL?, for requester: Requester,
        in tree: borrowing DataTree,
        into entry: inout LogEntryWriter
    ) throws(ZooKeeperError) {
        let path = record.path
        let inherits = newACL == nil
        guard path.isValidPath else { throw .badArguments }
        let hash = tree.hasher.hash(path)
        if path.isRoot || state(of: path, hash: hash, in: tree) != nil { throw .nodeExists }
        let parentOwner = parent.state.stat.owner.session(extendedTypes: settings.extendedTypes)
        if parentOwner != nil { throw .noChildrenForEphemerals }

        // With an ACL that the request did not have, a record can outgrow what other members read.
        let recordByteCount = record.byteCount(code)
        guard LogEntry.frameByteCount + recordByteCount <= settings.maximumTransactionBytes else {
            throw .marshallingError
        }

        let dataLength = record.data?.byteCount ?? 0
        let quota = quotaRoot(of: path, in: tree)
        try checkQuota(of: quota, nodes: 1, bytes: dataLength, for: requester, in: tree)
        let stat = StatPersisted(
            createdBy: requester.zxid, at: requester.time,
            owner: record.owner(code, session: requester.session))
        let node = NodeState(
            stat: stat, numChildren: 0, acl: inherits ? parent.state.acl : .openToAll,
            content: NodeDigest.content(path: path, data: record.data),
            dataLength: dataLength, isInDigest: DataTree.isInDigest(path))
        let bytes = DataTree.memoryBytes(
            nameLength: path.byteCount - parentLength - 1, dataLength: dataLength,
            owner: stat.owner)
        let aclBytes = newACL.map { tree.acls.growth(by: $0) } ?? 0
        try claimMemory(
            bytes + aclBytes, at: path, for: node, by: requester, in: tree)
        noteQuota(of: quota, nodes: 1, bytes: dataLength, by: requester.zxid, in: tree)

        let parentPath = path.extracting(first: parentLength)
        var grown = parent.state
        grown.stat.countChild(grown.stat.cversion &+ 1, createdBy: requester.zxid)
        grown.numChildren += 1
        outstanding.set(
            parentPath, hash: parent.hash, to: grown, before: parent.state, zxid: requester.zxid)
        noteSequenceNumber(grown.stat.cversion, below: parentPath)

        // An inherited ACL keeps the parent's id. That stays valid, because the new node is applied
        // before any later change of the parent, and then holds a reference itself.
        outstanding.set(path, hash: hash, to: node, newACL, before: nil, zxid: requester.zxid)
        prepared.append(
            PreparedWrites.Write(zxid: requester.zxid, node: grown.id, content: node.content))
        if inherits { inheritedByteCount += recordByteCount - path.byteCount - dataLength }
        entry.write(code, byteCount: recordByteCount) { record.write(code, to: &$0) }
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
