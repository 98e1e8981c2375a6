package import AviaryWire

/// The result of applying an operation, for the client's reply.
package enum OperationResult: Hashable, Sendable {
    case done
    /// The stat right after the operation.
    case created(Stat)
    case changed(Stat)
    /// A `ZooKeeperError`'s raw value, or 0 for the parts of a failed multi before the failing one.
    case failed(Int32)

    static let noNode = OperationResult.failed(ZooKeeperError.noNode.rawValue)
}

extension DataTree {
    /// Applies a committed transaction, either replayed from the log or just committed.
    ///
    /// A transaction may already be in the tree (Apache's snapshots are fuzzy), so nothing here
    /// fails: operations that do not apply are skipped. Source: DataTree.processTxn, ZooKeeper
    /// 3.9.5.
    package mutating func apply(_ header: TxnHeader, _ txn: Txn) {
        var events = WatchEvents()
        defer { if !unfreed.isEmpty { unfreed = [] } }
        apply(header, txn, firing: &events)
    }

    mutating func apply(_ header: TxnHeader, _ txn: Txn, firing events: inout WatchEvents) {
        if case .multi(let parts) = txn {
            if !txn.isRefused {
                for part in parts { _ = applyPart(header, part.type, part.txn, firing: &events) }
            }
        } else {
            _ = applyPart(header, header.type, txn, firing: &events)
        }
        finishTransaction(header.zxid)
    }

    /// Applies a transaction directly from its encoded form, without copying paths and data into
    /// arrays.
    ///
    /// - Parameter reader: positioned after the header, and advanced past the record. Not for a
    ///   multi.
    mutating func apply(
        _ header: TxnHeader, from reader: inout JuteReader, _ prepared: inout PreparedWrites,
        firing events: inout WatchEvents
    ) throws(WireError) -> OperationResult {
        let result = try applyRecord(header, header.type, from: &reader, &prepared, firing: &events)
        finishTransaction(header.zxid)
        return result
    }

    /// Applies a multi directly from its encoded form.
    mutating func apply(
        _ header: TxnHeader, _ parts: TxnParts, _ reader: borrowing JuteReader,
        _ prepared: inout PreparedWrites,
        firing events: inout WatchEvents
    ) throws(WireError) -> [OperationResult] {
        for part in parts.list {
            var inner = JuteReader(reader.span(part.record))
            try readOver(part.type, &inner)
        }
        var results: [OperationResult] = []
        results.reserveCapacity(parts.list.count)
        for part in parts.list {
            var inner = JuteReader(reader.span(part.record))
            if parts.haveFailed {
                results.append(.failed(part.type == .error ? try inner.readInt() : 0))
            } else {
                results.append(
                    try applyRecord(header, part.type, from: &inner, &prepared, firing: &events))
            }
        }
        finishTransaction(header.zxid)
        return results
    }

    @inline(__always)
    private mutating func finishTransaction(_ zxid: Zxid) {
        if zxid > lastProcessedZxid { lastProcessedZxid = zxid }
        nodes.finishTransaction()
        if childOrder.isDue(at: zxid) { childOrder.restore(in: &nodes, &listings) }
    }

    /// Parses a record and throws whatever `applyRecord` would, so that a multi is never partly
    /// applied.
    private func readOver(
        _ type: OpCode, _ reader: inout JuteReader
    ) throws(WireError) {
        switch type {
        case .create, .create2, .createContainer, .createTTL:
            _ = try CreateRecord(type, from: &reader) { _ in [] }
        case .setData: _ = try SetDataRecord(from: &reader)
        case .delete, .deleteContainer: _ = try reader.readPresentRange()
        case .check: _ = try VersionRecord(from: &reader)
        case .notification, .exists, .getData, .getACL, .setACL, .getChildren, .sync, .ping,
            .getChildren2, .multi, .reconfig, .checkWatches, .removeWatches, .multiRead, .auth,
            .setWatches, .sasl, .getEphemerals, .getAllChildrenNumber, .setWatches2, .addWatch,
            .whoAmI, .createSession, .closeSession, .error, .filteredList, .checkNotExists,
            .createIfNotExists, .removeRecursive, .checkStat, .tryRemove, .listWithStatAndData:
            _ = try Txn(type: type, from: &reader)
        }
    }

    private mutating func applyRecord(
        _ header: TxnHeader, _ type: OpCode, from reader: inout JuteReader,
        _ prepared: inout PreparedWrites,
        firing events: inout WatchEvents
    ) throws(WireError) -> OperationResult {
        switch type {
        case .create, .create2, .createContainer, .createTTL:
            var acl = ExaminedACL.openToAll
            let record = try CreateRecord(type, from: &reader) { encoded in
                acl = aclExaminer.examine(encoded, besides: acls)
                return acl.list
            }
            return applyCreate(
                header, type, record, acl, prepared.take(of: header.zxid), firing: &events)
        case .setData:
            let record = try SetDataRecord(from: &reader)
            return applySetData(header, record, prepared.take(of: header.zxid), firing: &events)
        case .delete, .deleteContainer:
            let path = try reader.readPresentRange()
            return applyDelete(
                reader.span(path), header.zxid, prepared.take(of: header.zxid), firing: &events)
        case .check:
            _ = try VersionRecord(from: &reader)
            return .done
        case .setACL:
            let record = try SetACLBody(from: &reader)
            let acl = aclExaminer.examine(record.acl, besides: acls)
            return applySetACL(record.path, acl, record.version)
        case .notification, .exists, .getData, .getACL, .getChildren, .sync, .ping,
            .getChildren2, .multi, .reconfig, .checkWatches, .removeWatches, .multiRead, .auth,
            .setWatches, .sasl, .getEphemerals, .getAllChildrenNumber, .setWatches2, .addWatch,
            .whoAmI, .createSession, .closeSession, .error, .filteredList, .checkNotExists,
            .createIfNotExists, .removeRecursive, .checkStat, .tryRemove, .listWithStatAndData:
            return applyPart(header, type, try Txn(type: type, from: &reader), firing: &events)
        }
    }

    private mutating func applyPart(
        _ header: TxnHeader, _ type: OpCode, _ txn: Txn, firing events: inout WatchEvents
    ) -> OperationResult {
        switch txn {
        case .create(let create):
            let acl = examine(create.acl)
            return applyCreate(header, type, create.record, acl, firing: &events)
        case .delete(let path): return applyDelete(path.bytes.raw, header.zxid, firing: &events)
        case .setData(let path, let data, let version):
            let record = SetDataRecord(path: path.bytes.raw, data: data?.raw, version: version)
            return applySetData(header, record, firing: &events)
        case .setACL(let path, let acl, let version):
            let acl = examine(acl)
            return applySetACL(path.bytes.raw, acl, version)
        case .check: return .done
        case .createSession(let timeout):
            sessions[header.session] = timeout
            return .done
        case .closeSession(let listed):
            applyCloseSession(header, listed ?? [], firing: &events)
            return .done
        case .error(let code): return .failed(code)
        case .multi: preconditionFailure("no multi is part of another")
        }
    }

    // MARK: Operations

    @inline(__always)
    private func find(_ path: RawSpan, _ prepared: PreparedWrites.Write?) -> NodeID? {
        if let id = prepared?.knownNode { id } else { find(path) }
    }

    /// - Parameter acl: the record's ACL.
    private mutating func applyCreate(
        _ header: TxnHeader, _ type: OpCode, _ create: borrowing CreateRecord, _ acl: ExaminedACL,
        _ prepared: PreparedWrites.Write? = nil,
        firing events: inout WatchEvents
    ) -> OperationResult {
        let path = create.path
        guard let parentLength = path.parentLength,
            let parent = find(path.extracting(first: parentLength), prepared)
        else { return .noNode }
        let hash = hasher.hash(path)
        let existing = prepared == nil ? find(path, hash: hash) : nil
        let (hasExisted, parentCVersion) = (existing != nil, create.parentCVersion)
        var isNewlyBusy = false
        updateStat(of: parent) { stat in
            if hasExisted && parentCVersion == nil { return }
            let before = stat.cversion
            stat.countChild(parentCVersion ?? before &+ 1, createdBy: header.zxid)
            isNewlyBusy = before < SequenceNumbers.noted && stat.cversion >= SequenceNumbers.noted
        }
        if isNewlyBusy { busyParents.insert(parent) }
        if let existing {
            setACL(of: existing, acl)
            return .failed(ZooKeeperError.nodeExists.rawValue)
        }
        let stat = StatPersisted(
            createdBy: header.zxid, at: header.time,
            owner: create.owner(type, session: header.session))
        insertNode(
            path: path, hash: hash, parent: parent, parentLength: parentLength, data: create.data,
            acl: acl, stat: stat, content: prepared?.content)
        let dataLength = create.data?.byteCount ?? 0
        countQuota(ofCreated: path, bytes: dataLength)
        noteSettings(at: path)
        writes.add(path, bytes: dataLength)
        if type == .createTTL { ttlNodes.created += 1 }
        events.add(.nodeCreated, at: path, acl: acl)
        events.add(
            .nodeChildrenChanged, atParentOf: path, parentLength: parentLength,
            acl: examinedACL(of: parent))
        return .created(
            stat.clientStat(
                dataLength: dataLength, numChildren: 0, extendedTypes: extendedTypes))
    }

    private mutating func applyDelete(
        _ path: RawSpan, _ zxid: Zxid, _ prepared: PreparedWrites.Write? = nil,
        firing events: inout WatchEvents
    ) -> OperationResult {
        guard let parentLength = path.parentLength else { return .noNode }
        let hash = hasher.hash(path)

        guard let id = prepared?.knownNode ?? find(path, hash: hash), id != .root else {
            // A fuzzy snapshot may lack the node, and still have the parent's former pzxid.
            if let parent = find(path.extracting(first: parentLength)) {
                advancePzxid(of: parent, to: zxid)
            }
            return .noNode
        }

        advancePzxid(of: nodes[id].parent, to: zxid)
        removeDescendants(of: id)
        deleteLeaf(id, at: path, hash: hash, parentLength: parentLength, firing: &events)
        return .done
    }

    /// Only a transaction's first change below a parent alters that parent's digest.
    private mutating func advancePzxid(of parent: NodeID, to zxid: Zxid) {
        if zxid > nodes[parent].pzxid { updateStat(of: parent) { $0.pzxid = zxid } }
    }

    @discardableResult
    private mutating func deleteLeaf(
        _ id: NodeID, at path: RawSpan, hash: UInt32, parentLength: Int,
        firing events: inout WatchEvents
    ) -> ByteBlock? {
        let (parent, dataLength) = nodes.read(id) { ($0.parent, $0.dataLength) }
        events.add(.nodeDeleted, at: path, acl: examinedACL(of: id))
        events.add(
            .nodeChildrenChanged, atParentOf: path, parentLength: parentLength,
            acl: examinedACL(of: parent))
        let remains = removeNode(id, path: path, hash: hash)
        countQuota(ofDeleted: path, bytes: dataLength)
        noteSettings(at: path)
        writes.add(path, bytes: 0)
        return remains
    }

    private mutating func applySetData(
        _ header: TxnHeader, _ record: borrowing SetDataRecord,
        _ prepared: PreparedWrites.Write? = nil, firing events: inout WatchEvents
    ) -> OperationResult {
        let path = record.path
        guard let id = find(path, prepared) else { return .noNode }
        let content =
            prepared?.content
            ?? NodeDigest.content(path: id == .root ? RawSpan() : path, data: record.data)
        var stat = nodes[id].stat
        let (acl, formerLength, numChildren, isInDigest) = nodes.read(id) {
            ($0.acl, $0.dataLength, $0.numChildren, $0.isInDigest)
        }
        digest &-= prepared?.digestBefore ?? digestValue(of: id)
        (stat.version, stat.mzxid, stat.mtime) = (record.version, header.zxid, header.time)
        nodes.setData(record.data, content: content, stat: stat, of: id)
        if isInDigest {
            digest &+= NodeDigest.value(content: content, stat: stat)
        } else {
            noteSettings(at: path)
        }
        let length = record.data?.byteCount ?? 0
        approximateDataSize += length - formerLength
        countQuota(at: path, nodes: 0, bytes: length - formerLength)
        writes.add(path, bytes: length)
        events.add(.nodeDataChanged, at: path, acl: acls.examined(acl))
        return .changed(
            stat.clientStat(
                dataLength: length, numChildren: numChildren, extendedTypes: extendedTypes))
    }

    @inline(__always)
    private mutating func noteSettings(at path: RawSpan) {
        if ReservedPath.coversSettings(path) { hasNewSettings = true }
    }

    private mutating func applySetACL(
        _ path: RawSpan, _ acl: ExaminedACL, _ version: Int32
    ) -> OperationResult {
        guard let id = find(path) else { return .noNode }
        setACL(of: id, acl)
        updateStat(of: id) { $0.aversion = version }
        return .changed(stat(of: id))
    }

    private mutating func applyCloseSession(
        _ header: TxnHeader, _ listed: [Path], firing events: inout WatchEvents
    ) {
        for path in listed { _ = applyDelete(path.bytes.raw, header.zxid, firing: &events) }
        deleteEphemerals(of: header.session, header.zxid, firing: &events)
        tenantEphemerals.forget(header.session)
        sessions[header.session] = nil
        sessions.releaseSpareCapacity()
    }

    /// Deletes a session's ephemeral nodes. There may be millions, so no node is looked up by path,
    /// and siblings share one update of their parent.
    private mutating func deleteEphemerals(
        of session: SessionID, _ zxid: Zxid, firing events: inout WatchEvents
    ) {
        while let id = ephemerals[session]?.first(where: {
            nodes[$0].numChildren > 0 && isIndexed($0, hash: hasher.hash(path(of: $0).bytes.raw))
        }) {
            removeDescendants(of: id)
        }
        guard let owned = ephemerals.removeValue(forKey: session) else { return }
        ephemerals.releaseSpareCapacity()
        var cursor = PathCursor()
        var kept: [NodeID] = []
        let defersFreeing = owned.count > Self.nodesFreedAtOnce
        for id in owned {
            if cursor.move(to: id, in: self) { advancePzxid(of: cursor.parent, to: zxid) }
            let hash = hasher.hash(cursor.path)
            if isIndexed(id, hash: hash) {
                let remains = deleteLeaf(
                    id, at: cursor.path, hash: hash, parentLength: cursor.parentLength,
                    firing: &events)
                if defersFreeing, let remains { unfreed.append(remains) }
            } else {
                kept.append(id)
            }
        }
        for id in kept {
            nodes[extras: id].ownerIndex = ephemerals[session, default: []].appendReturningIndex(id)
        }
    }

    /// The number of nodes freed per batch: about half a millisecond's work.
    private static let nodesFreedAtOnce = 4096

    /// Frees a batch of the nodes that were deleted when a session with many ephemerals ended.
    mutating func freeDeletedNodes() {
        unfreed.removeLast(min(unfreed.count, Self.nodesFreedAtOnce))
        if unfreed.isEmpty { unfreed = [] }
    }

    /// Whether a node is in the path index. The root and nodes with malformed paths are not, and a
    /// corrupt snapshot can make either ephemeral.
    private func isIndexed(_ id: NodeID, hash: UInt32) -> Bool {
        index.find(hash: hash) { $0 == id.rawValue } != nil
    }

    // MARK: Nodes

    /// - Parameters:
    ///   - hash: the hash of the path.
    ///   - parentLength: the length of the parent's path; 0 for the root, which has no parent.
    mutating func insertNode(
        path: RawSpan, hash: UInt32, parent: NodeID, parentLength: Int, data: RawSpan?,
        acl: ExaminedACL,
        stat: StatPersisted, content known: CRC32? = nil
    ) {
        let (first, numChildren) =
            parent == .none ? (.none, 0) : nodes.read(parent) { ($0.firstChild, $0.numChildren) }
        let last = first == .none ? first : nodes[first].previousSibling
        let id = storeNode(
            path: path, parent: parent, parentLength: parentLength, after: last, data: data,
            acl: acls.use(acl), stat: stat,
            content: known ?? NodeDigest.content(path: path, data: data))
        if id == .root { return }

        let head = first == .none ? id : first
        nodes[record: head].previousSibling = id
        if last != .none, !nodes.isOrdered(id, after: last) {
            childOrder.note(stat.czxid...nodes[last].czxid, of: parent)
        }
        nodes.changeChildren(of: parent, by: 1, first: head)
        index.insert(hash: hash, id.rawValue)
        parentPaths.offer(
            path.extracting(first: parentLength), of: parent, numChildren: numChildren + 1)
        if !listings.isEmpty {
            listings.addChild(path.extracting(droppingFirst: parentLength + 1), to: parent)
        }
    }

    /// Adds a node to the table and the totals. The caller updates its ancestors, its first sibling
    /// and the index.
    ///
    /// - Parameter sibling: the parent's last child so far.
    mutating func storeNode(
        path: RawSpan, parent: NodeID, parentLength: Int, after sibling: NodeID, data: RawSpan?,
        acl: ACLTable.ID, stat: StatPersisted, content: CRC32
    ) -> NodeID {
        let nameStart = parent == .none ? 0 : parentLength + 1
        let isInDigest = Self.isInDigest(path)
        var record = NodeRecord()
        (record.acl, record.content, record.isInDigest) = (acl, content, isInDigest)
        (record.parent, record.previousSibling) = (parent, sibling)
        let id = nodes.insert(
            record, name: path.extracting(droppingFirst: nameStart), data: data, stat: stat)
        precondition(path.isEmpty == (id == .root), "only the first node is the root")
        if sibling != .none { nodes[record: sibling].nextSibling = id }
        if let owner = stat.owner.session(extendedTypes: extendedTypes) {
            nodes[extras: id].ownerIndex = ephemerals[owner, default: []].appendReturningIndex(id)
            ephemeralCount += 1
            tenantEphemerals.count(1, at: path, of: owner)
        } else if stat.owner != .none {
            reapableCount += 1
        }
        if stat.cversion >= SequenceNumbers.noted { busyParents.insert(id) }
        if isInDigest { digest &+= NodeDigest.value(content: content, stat: stat) }
        parentPathBytes += nameStart
        approximateDataSize += path.byteCount + (data?.byteCount ?? 0)
        return id
    }

    /// Whether the tree's digest covers a path. Paths below `/zookeeper` are excluded.
    static func isInDigest(_ path: RawSpan) -> Bool {
        guard ReservedPath.mayCover(path) else { return true }
        let prefix = ReservedPath.prefix
        return path.byteCount <= prefix.count
            || !path.extracting(first: prefix.count).isEqual(to: prefix.raw)
    }

    @discardableResult
    private mutating func removeNode(_ id: NodeID, path: RawSpan, hash: UInt32) -> ByteBlock? {
        let (firstChild, dataLength, owner, acl) = nodes.read(id) {
            ($0.firstChild, $0.dataLength, $0.owner, $0.acl)
        }
        precondition(firstChild == .none, "only a node without children is deleted")
        digest &-= digestValue(of: id)
        approximateDataSize -= path.byteCount + dataLength
        let nameLength = nodes[id].nameLength
        parentPathBytes -= path.byteCount - nameLength
        if let session = owner.session(extendedTypes: extendedTypes) {
            unlist(id, of: session)
            ephemeralCount -= 1
            tenantEphemerals.count(-1, at: path, of: session)
        } else if owner != .none {
            reapableCount -= 1
            if !owner.isContainer { ttlNodes.deleted += 1 }
        }
        if !busyParents.isEmpty { busyParents.remove(id) }
        acls.release(acl)
        index.remove(hash: hash, id.rawValue)
        unlink(id, named: path.extracting(last: nameLength))
        return nodes.remove(id)
    }

    /// Swap-removes a node from its session's list. A session that is ending has no list.
    private mutating func unlist(_ id: NodeID, of session: SessionID) {
        guard let place = ephemerals.index(forKey: session) else { return }
        let last = ephemerals.values[place].removeLast()
        if last != id {
            let position = nodes[id].ownerIndex
            ephemerals.values[place][position] = last
            nodes[extras: last].ownerIndex = UInt32(position)
        } else if ephemerals.values[place].isEmpty {
            ephemerals.remove(at: place)
            ephemerals.releaseSpareCapacity()
        }
    }

    /// Removes all nodes below a node. This is needed because Apache's snapshots are fuzzy: a
    /// snapshot may already contain children of a node that the log first deletes, and later
    /// recreates along with those children.
    private mutating func removeDescendants(of id: NodeID) {
        while nodes[id].numChildren > 0 {
            var leaf = nodes[id].firstChild
            while nodes[leaf].firstChild != .none { leaf = nodes[leaf].firstChild }
            let path = path(of: leaf).bytes
            removeNode(leaf, path: path.raw, hash: hasher.hash(path.raw))
            rereadQuota(ofNode: path.raw)
        }
    }

    private mutating func unlink(_ id: NodeID, named name: RawSpan) {
        let (parent, previous, next) = nodes.read(id) {
            ($0.parent, $0.previousSibling, $0.nextSibling)
        }
        var first = nodes[parent].firstChild
        if id == first { first = next } else { nodes[record: previous].nextSibling = next }
        nodes.changeChildren(of: parent, by: -1, first: first)
        if first == .none {
            parentPaths.remove(parent)
            childOrder.forget(parent)
            if !listings.isEmpty { listings.discard(of: parent) }
        } else {
            nodes[record: next == .none ? first : next].previousSibling = previous
            if !listings.isEmpty {
                listings.removeChild(name, from: parent, before: next, in: nodes)
            }
        }
    }

    private mutating func setACL(of id: NodeID, _ acl: ExaminedACL) {
        let old = nodes[id].acl
        nodes[record: id].acl = acls.use(acl)
        acls.release(old)
    }

    private mutating func updateStat(of id: NodeID, _ change: (inout StatPersisted) -> Void) {
        let (before, content, isInDigest) = nodes.read(id) { ($0.stat, $0.content, $0.isInDigest) }
        var after = before
        change(&after)
        nodes.setStat(after, of: id)
        guard isInDigest else { return }
        digest &-= NodeDigest.value(content: content, stat: before)
        digest &+= NodeDigest.value(content: content, stat: after)
    }

    /// A node's contribution to the tree's digest.
    func digestValue(of id: NodeID) -> UInt64 {
        let (content, isInDigest) = nodes.read(id) { ($0.content, $0.isInDigest) }
        return isInDigest ? NodeDigest.value(content: content, stat: nodes[id].stat) : 0
    }
}

extension CreateRecord {
    /// The node's ephemeral owner, which also encodes container and TTL nodes.
    func owner(_ type: OpCode, session: SessionID) -> NodeOwner {
        if type == .createContainer { return .container }
        if type == .createTTL { return .ttl(milliseconds: ttlMilliseconds & NodeOwner.maximumTTL) }
        return isEphemeral ? .session(session) : .none
    }
}

extension [NodeID] {
    fileprivate mutating func appendReturningIndex(_ id: NodeID) -> UInt32 {
        append(id)
        return UInt32(count - 1)
    }
}
