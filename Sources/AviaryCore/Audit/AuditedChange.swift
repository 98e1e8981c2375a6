import AviaryWire

/// One operation, as requested or as committed. The switches have no default, so a new kind of request or
/// transaction does not compile without its audit entry.
struct AuditedChange: Sendable {
    let operation: AuditEntry.Operation
    let path: ByteString?

    init(_ operation: AuditEntry.Operation, _ path: [UInt8]? = nil) {
        self.operation = operation
        self.path = path.map { ByteString($0) }
    }

    /// The changes that a transaction made; nil if it records a refusal.
    static func all(in txn: Txn, type: OpCode, flags: inout ArraySlice<UInt8>) -> [Self]? {
        switch txn {
        case .create(let create):
            return [Self(.create(flags: Int32(flags.popFirst() ?? 0)), create.path.bytes)]
        case .delete(let path): return [Self(.delete, path.bytes)]
        case .setData(let path, _, _):
            return [type == .reconfig ? Self(.reconfigure) : Self(.setData, path.bytes)]
        case .setACL(let path, let acl, _): return [Self(.setACL(acl), path.bytes)]
        case .closeSession(let ephemerals):
            return (ephemerals ?? []).map { Self(.expiry, $0.bytes) }
        case .multi(let parts):
            var changes: [Self] = []
            for part in parts {
                guard let more = all(in: part.txn, type: part.type, flags: &flags) else {
                    return nil
                }
                changes += more
            }
            return changes
        case .check(_, let version):
            // A createIfNotExists found an existing node. Skip its flags, so that they are not
            // attributed to the next create.
            if version == OpCode.createIfNotExists.checkVersion { flags = flags.dropFirst() }
            return []
        case .createSession: return []
        case .error: return nil
        }
    }

    /// The change that a request asks for; nil if it changes no node.
    ///
    /// - Parameter flags: receives the flags of each create.
    static func requested(
        _ code: OpCode, _ reader: inout JuteReader, flags: inout [UInt8]
    ) throws(WireError) -> Self? {
        switch code {
        case .create, .create2, .createTTL, .createContainer, .createIfNotExists:
            let body = try CreateBody(code, from: &reader)
            flags.append(UInt8(clamping: body.flags))
            return Self(.create(flags: body.flags), [UInt8](copying: body.path))
        case .delete, .tryRemove, .removeRecursive:
            let body = try VersionRecord(from: &reader)
            return Self(.delete, [UInt8](copying: body.path))
        case .check, .checkNotExists, .checkStat:
            _ = try OperationOutline(code, from: &reader)
            return nil
        case .setData:
            let body = try SetDataRecord(from: &reader)
            return Self(.setData, [UInt8](copying: body.path))
        case .setACL:
            let body = try SetACLBody(from: &reader)
            return Self(.setACL(body.acl.list ?? []), [UInt8](copying: body.path))
        case .multi:
            var body = MultiBody(reader)
            while let part = try body.next(), part != .multi {
                _ = try requested(part, &body.reader, flags: &flags)
            }
            return Self(.multi)
        case .reconfig: return Self(.reconfigure)
        case .createSession, .closeSession, .deleteContainer, .sync, .exists, .getData,
            .getChildren,
            .getChildren2, .getACL, .ping, .setWatches, .setWatches2, .addWatch, .checkWatches,
            .removeWatches, .getEphemerals, .getAllChildrenNumber, .multiRead, .whoAmI, .auth,
            .sasl,
            .notification, .error, .filteredList, .listWithStatAndData:
            return nil
        }
    }
}
