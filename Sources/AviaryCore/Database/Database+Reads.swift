import AviaryWire
import NIOCore

extension Database {
    /// Answers a read-only request from the current tree.
    ///
    /// Source: FinalRequestProcessor.processRequest, ZooKeeper 3.9.5.
    mutating func answerRead(
        _ header: RequestHeader, _ source: consuming JuteReader, on slot: UInt32,
        reply: inout ByteBuffer, _ connections: inout ConnectionTable, _ context: inout StepContext
    ) {
        let body = source
        var reader = body
        let code = OpCode(rawValue: header.type) ?? .error
        context.statistics.operations.add(code)
        if code == .setWatches || code == .setWatches2 {
            answerSetWatches(header, reader, code, on: slot, reply: &reply, &connections, &context)
            return
        }
        let xid = code == .ping ? SpecialXid.ping : header.xid
        let start = reply.beginReply(ReplyHeader(xid: xid, zxid: tree.lastProcessedZxid))
        let bodyStart = reply.writerIndex
        do throws(ZooKeeperError) {
            try writeBody(code, &reader, on: slot, to: &reply, &connections, &context)
        } catch {
            // Only a multiRead reply keeps its body on error.
            if code != .multiRead { reply.moveWriterIndex(to: bodyStart) }
            if error != .noNode
                || !writeFeatureFlags(code, body, on: slot, to: &reply, &connections)
            {
                reply.setInteger(error.rawValue, at: bodyStart - 4)
                connections[slot].load.errors += 1
            }
        }
        reply.endFrame(start)
        connections[slot].countReply(
            tree.lastProcessedZxid, bytes: reply.writerIndex - start, &context)
    }

    mutating func writeBody(
        _ code: OpCode, _ reader: inout JuteReader, on slot: UInt32, to reply: inout ByteBuffer,
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) throws(ZooKeeperError) {
        switch code {
        case .getData:
            let request = try readRequest(from: &reader)
            writeData(
                of: try readable(request.path, on: slot, &connections, &context), at: request.path,
                to: &reply, &context)
            if request.watch { try watch(request.path, .data, on: slot, &connections, &context) }
        case .exists:
            let request = try readRequest(from: &reader)
            try checkExists(request, on: slot, &connections, &context)
            let id = try readable(request.path, on: slot, &connections, &context)
            countRead(request.path, bytes: 0, &context)
            tree.stat(of: id).write(to: &reply)
        case .getChildren, .getChildren2:
            let request = try readRequest(from: &reader)
            let id = try readable(request.path, on: slot, &connections, &context)
            writeChildren(of: id, at: request.path, to: &reply, &connections, &context)
            if code == .getChildren2 { tree.stat(of: id).write(to: &reply) }
            if request.watch { try watch(request.path, .child, on: slot, &connections, &context) }
        case .ping: break
        case .getACL:
            try writeACL(
                try PathRequest(request: &reader), on: slot, to: &reply, &connections, &context)
        case .getAllChildrenNumber:
            let path = try PathRequest(request: &reader).path
            guard let path else { throw .marshallingError }
            let id = try readable(path.bytes.raw, on: slot, &connections, &context)
            reply.writeInteger(Int32(tree.descendantCount(of: id)))
        case .getEphemerals:
            writeEphemerals(
                try PathRequest(request: &reader).path, on: slot, to: &reply, &connections, &context
            )
        case .addWatch:
            let request = try WatchRequest(request: &reader)
            try addWatch(request, on: slot, &connections, &context)
            reply.writeInteger(Int32(0))
        case .checkWatches, .removeWatches:
            let request = try WatchRequest(request: &reader)
            try findWatches(
                request, removing: code == .removeWatches, on: slot, &connections, &context)
        case .whoAmI: writeIdentities(of: slot, to: &reply, &connections)
        case .filteredList, .listWithStatAndData:
            try writeList(code, &reader, on: slot, to: &reply, &connections, &context)
        case .multiRead where connections[slot].dialect == .keeper:
            try writeKeeperMultiRead(reader, on: slot, to: &reply, &connections, &context)
        case .multiRead:
            try writeMultiRead(
                try MultiRequest(request: &reader), on: slot, to: &reply, &connections, &context)
        case .notification, .create, .delete, .setData, .setACL, .sync, .check, .multi, .create2,
            .reconfig, .createContainer, .deleteContainer, .createTTL, .auth, .setWatches, .sasl,
            .setWatches2, .createSession, .closeSession, .error, .checkNotExists,
            .createIfNotExists, .removeRecursive, .checkStat, .tryRemove:
            throw .unimplemented
        }
    }

    // MARK: One node

    private mutating func writeData(
        of id: NodeID, at path: RawSpan, to reply: inout ByteBuffer, _ context: inout StepContext
    ) {
        let start = reply.writerIndex
        tree.writeDataAndStat(of: id, to: &reply)
        let lengthBytes = 4
        countRead(path, bytes: reply.writerIndex - start - lengthBytes - Stat.byteCount, &context)
    }

    mutating func writeChildren(
        of id: NodeID, at path: RawSpan, to reply: inout ByteBuffer,
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) {
        let start = reply.writerIndex
        let numChildren = Int(tree.nodes[id].numChildren)
        context.turnWork += numChildren / Self.nodesPerWork
        tree.writeChildren(of: id, to: &reply)
        if numChildren >= ListingCache.minimumChildren {
            let limitBytes = listingLimitBytes(connections.buffers.budget)
            tree.listings.note(
                reply.readableBytesSpan.extracting(last: reply.writerIndex - start - 4), of: id,
                limitBytes: limitBytes)
        }
        let lengthBytes = 4 * (1 + numChildren)
        countRead(path, bytes: reply.writerIndex - start - lengthBytes, &context)
    }

    /// Source: DataTree.updateReadStat, ZooKeeper 3.9.5, which adds the bytes of a Stat.
    mutating func countRead(_ path: RawSpan, bytes: Int, _ context: inout StepContext) {
        context.statistics.reads.add(path, bytes: bytes + Stat.byteCount)
    }

    /// A watch can be set on a missing node, but not on one that the client may not read.
    private mutating func checkExists(
        _ request: borrowing ReadRequest, on slot: UInt32, _ connections: inout ConnectionTable,
        _ context: inout StepContext
    ) throws(ZooKeeperError) {
        for offset in 0..<request.path.byteCount where request.path.byte(at: offset) == 0 {
            throw .badArguments
        }
        if tree.find(request.path) != nil {
            _ = try readable(request.path, on: slot, &connections, &context)
        }
        if request.watch { try watch(request.path, .data, on: slot, &connections, &context) }
    }

    /// The node at a path, if the connection may read it.
    mutating func readable(
        _ path: RawSpan, on slot: UInt32, needing permissions: Permissions = .read,
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) throws(ZooKeeperError) -> NodeID {
        guard let id = tree.find(path) else { throw .noNode }
        if tree.aclID(of: id) != .openToAll {
            try checkAccess(to: id, permissions, on: slot, &connections, &context)
        }
        return id
    }

    mutating func checkAccess(
        to id: NodeID, _ permissions: Permissions, on slot: UInt32,
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) throws(ZooKeeperError) {
        let acl = tree.examinedACL(of: id)
        let identities = connections[slot].identities
        context.turnWork += acl.list.count * identities.count / Self.comparisonsPerWork
        try access.check(acl, permissions, identities)
    }

    private mutating func writeACL(
        _ request: PathRequest, on slot: UInt32, to reply: inout ByteBuffer,
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) throws(ZooKeeperError) {
        guard let path = request.path else { throw .marshallingError }
        let id = try readable(
            path.bytes.raw, on: slot, needing: [.read, .admin], &connections, &context)
        let list = access.masked(tree.examinedACL(of: id), for: connections[slot].identities)
        ACL.writeList(list, to: &reply)
        tree.stat(of: id).write(to: &reply)
    }

    private mutating func writeMultiRead(
        _ request: MultiRequest, on slot: UInt32, to reply: inout ByteBuffer,
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) throws(ZooKeeperError) {
        let maximumOperations = context.settings.maximumMultiReadOperations
        if maximumOperations > 0, request.operations.count > maximumOperations {
            throw Self.replyTooLarge
        }

        var error: ZooKeeperError?
        let (start, limit) = (reply.writerIndex, multiReadLimitBytes(&connections, &context))
        let maximumDataBytes = context.settings.maximumMultiReadDataBytes
        var dataBytes = 0
        for operation in request.operations {
            guard operation.isRead else {
                error = .marshallingError
                break
            }
            guard reply.writerIndex - start <= limit else {
                reply.moveWriterIndex(to: start)
                context.effects.notices.append(
                    .multiReadRefused(connections[slot].remote, limit: limit))
                error = Self.replyTooLarge
                break
            }
            context.turnWork += 1
            let before = reply.writerIndex
            writeRead(operation, on: slot, to: &reply, &connections, &context)

            dataBytes += Self.dataBytes(ofResult: reply.writerIndex - before, operation.opCode)
            if maximumDataBytes > 0, dataBytes > maximumDataBytes {
                reply.moveWriterIndex(to: start)
                error = Self.replyTooLarge
                break
            }
        }
        MultiHeader.end.write(to: &reply)
        if let error { throw error }
    }

    /// What `multiRead.maxResponseBytes` counts of a result: a node's data, or the names of its
    /// children with their lengths.
    ///
    /// Source: FinalRequestProcessor.processRequest, ZooKeeper 3.10.0.
    private static func dataBytes(ofResult byteCount: Int, _ code: OpCode) -> Int {
        let headerAndLength = 9 + 4
        return max(0, byteCount - headerAndLength - (code == .getData ? Stat.byteCount : 0))
    }

    private mutating func writeRead(
        _ operation: MultiRequest.Operation, on slot: UInt32, to reply: inout ByteBuffer,
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) {
        do throws(ZooKeeperError) {
            switch operation {
            case .getData(let path, _):
                let id = try readable(path.bytes.raw, on: slot, &connections, &context)
                MultiHeader(type: operation.opCode.rawValue, done: false, error: 0)
                    .write(to: &reply)
                writeData(of: id, at: path.bytes.raw, to: &reply, &context)
            case .getChildren(let path, _):
                let id = try readable(path.bytes.raw, on: slot, &connections, &context)
                MultiHeader(type: operation.opCode.rawValue, done: false, error: 0)
                    .write(to: &reply)
                writeChildren(of: id, at: path.bytes.raw, to: &reply, &connections, &context)
            case .create, .delete, .setData, .check: throw .marshallingError
            }
        } catch {
            MultiHeader(type: -1, done: false, error: error.rawValue).write(to: &reply)
            reply.writeInteger(error.rawValue)
        }
    }

    /// Nodes visited, and identities compared, per unit of work (about 100 ns).
    private static let nodesPerWork = 4
    private static let comparisonsPerWork = 8

    // MARK: The connection itself

    private mutating func writeEphemerals(
        _ prefix: ByteString?, on slot: UInt32, to reply: inout ByteBuffer,
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) {
        let blank = UInt8(ascii: " ")
        let trimmed = (prefix?.bytes ?? []).drop { $0 <= blank }.reversed().drop { $0 <= blank }
        let isAll = trimmed.isEmpty || Array(trimmed) == Path.root.bytes
        let wanted = isAll ? [] : prefix?.bytes ?? []
        let owned = tree.ephemerals[connections[slot].session] ?? []
        context.turnWork += owned.count

        // The paths are in no order, as Apache's are. Their count is known only at the end.
        let start = reply.writerIndex
        var count: Int32 = 0
        reply.writeInteger(count)
        var cursor = PathCursor()
        for id in owned {
            cursor.move(to: id, in: tree)
            let path = cursor.path
            guard path.extracting(first: wanted.count).isEqual(to: wanted.raw) else { continue }
            reply.writeFields(byteCount: JuteFields.byteCount(of: path)) { $0.write(path) }
            count += 1
        }
        reply.setInteger(count, at: start)
    }

    private func writeIdentities(
        of slot: UInt32, to reply: inout ByteBuffer, _ connections: inout ConnectionTable
    ) {
        reply.writeVector(connections[slot].identities) { reply, identity in
            reply.writeJute(identity.scheme)
            let user = identity.id.bytes.prefix { $0 != UInt8(ascii: ":") }
            reply.writeJute(identity.scheme == "digest" ? Array(user) : identity.id.bytes)
        }
    }

    // MARK: Decoding

    @_lifetime(copy reader)
    private func readRequest(
        from reader: inout JuteReader
    ) throws(ZooKeeperError) -> ReadRequest {
        do throws(WireError) {
            return try ReadRequest(from: &reader)
        } catch {
            throw .marshallingError
        }
    }

    /// The error for an oversized reply. After `marshallingError`, ClickHouse would end its session,
    /// and Pulsar would not split its batch.
    static let replyTooLarge = ZooKeeperError.badArguments

    /// The current size limit of a multiRead reply. ClickHouse reads thousands of rows at once, so
    /// a reply may be as large as the tree, provided that it fits the buffers.
    func multiReadLimitBytes(_ connections: inout ConnectionTable, _ context: inout StepContext)
        -> Int
    {
        let allowed = min(tree.memoryBytes, connections.replyLimitBytes)
        return min(
            context.settings.maximumMultiReadBytes,
            max(context.settings.maximumListingBytes, allowed))
    }
}

extension WireRecord {
    /// Decodes the body of a client's request.
    init(request reader: inout JuteReader) throws(ZooKeeperError) {
        do throws(WireError) {
            try self.init(from: &reader)
        } catch {
            throw .marshallingError
        }
    }
}
