import AviaryWire
import NIOCore

/// Keeper's listings, and its dialect of multiRead.
extension ServerCore {
    /// The error for an oversized reply. After `marshallingError`, ClickHouse would end its session.
    private static let replyTooLarge = ZooKeeperError.badArguments

    /// Answers filteredList and listWithStatAndData.
    ///
    /// - Parameter isPart: the request is part of a multiRead, whose size limit applies.
    mutating func writeList(
        _ code: OpCode, _ reader: inout JuteReader, isPart: Bool = false, on slot: UInt32,
        to reply: inout ByteBuffer
    ) throws(ZooKeeperError) {
        guard let request = try? ListRequest(code, from: &reader) else { throw .marshallingError }
        guard let filter = request.filter else { throw .badArguments }
        let (path, details) = (request.path.bytes, request.details)
        let parent = try readable(path.raw, on: slot)
        let start = reply.writerIndex
        let isPlain = filter == .all && details?.stats != true && details?.data != true
        // The Swift client relies on the lower limit of a single listWithStatAndData.
        let limit = isPart || details == nil ? multiReadLimitBytes : settings.maximumListingBytes
        let children =
            isPlain ? [] : try children(of: parent, filter, details, limit: limit, on: slot)
        if isPlain {
            writeChildren(of: parent, at: path.raw, to: &reply)
        } else {
            tree.writeNames(of: children, to: &reply)
        }
        tree.stat(of: parent).write(to: &reply)
        if let details {
            reply.writeVector(details.stats ? children : []) { tree.stat(of: $1).write(to: &$0) }
            tree.writeData(of: details.data ? children : [], to: &reply)
        }
        if !isPlain { countRead(path.raw, bytes: reply.writerIndex - start - Stat.byteCount) }
        if request.watch { try watch(path.raw, .child, on: slot) }
    }

    /// The children that pass the filter. The reply reveals something about every child, so the
    /// client must be allowed to read them all.
    private mutating func children(
        of parent: NodeID, _ filter: ListRequest.Filter, _ details: ListRequest.Details?,
        limit: Int, on slot: UInt32
    ) throws(ZooKeeperError) -> [NodeID] {
        let all = tree.children(of: parent)
        turnWork += all.count
        var allowed: Set<ACLTable.ID> = []
        var listed: [NodeID] = []
        var byteCount = 0
        for id in all {
            let acl = tree.aclID(of: id)
            if acl != .openToAll, allowed.insert(acl).inserted {
                try checkAccess(to: id, .read, on: slot)
            }
            guard
                filter == .all || (tree.stat(of: id).ephemeralOwner != 0) == (filter == .ephemeral)
            else { continue }
            listed.append(id)
            byteCount += tree.listedByteCount(of: id, details)
            if byteCount > limit { throw Self.replyTooLarge }
        }
        return listed
    }

    /// Answers a multiRead in Keeper's dialect. Unlike in ZooKeeper's multiRead, a read may set a
    /// watch, and the result of a failed read keeps its op code and has no body.
    mutating func writeKeeperMultiRead(
        _ reader: JuteReader, on slot: UInt32, to reply: inout ByteBuffer
    ) throws(ZooKeeperError) {
        guard (try? Self.hasOnlyReads(reader)) == true else { throw .marshallingError }
        let (start, limit) = (reply.writerIndex, multiReadLimitBytes)
        var multi = MultiBody(reader)
        while let operation = try? OperationOutline.next(in: &multi) {
            turnWork += 1
            let partStart = reply.writerIndex
            var header = MultiHeader(type: operation.code.rawValue, done: false, error: 0)
            header.write(to: &reply)
            var body = JuteReader(reader.span(operation.body))
            do throws(ZooKeeperError) {
                if operation.code.kind == .keeperRead {
                    try writeList(operation.code, &body, isPart: true, on: slot, to: &reply)
                } else {
                    try writeBody(operation.code, &body, on: slot, to: &reply)
                }
            } catch {
                reply.moveWriterIndex(to: partStart)
                header.error = error.rawValue
                header.write(to: &reply)
            }
            guard reply.writerIndex - start <= limit else {
                reply.moveWriterIndex(to: start)
                effects.notices.append(.multiReadRefused(connections[slot].remote, limit: limit))
                throw Self.replyTooLarge
            }
        }
        MultiHeader.end.write(to: &reply)
    }

    private static func hasOnlyReads(_ body: JuteReader) throws(WireError) -> Bool {
        var multi = MultiBody(body)
        while let operation = try OperationOutline.next(in: &multi) {
            if operation.code.changesData || operation.code == .check { return false }
        }
        return true
    }
}
