import AviaryWire

/// Turns Keeper's writes into the parts of an ordinary multi, which every ZooKeeper server can apply.
///
/// An operation that changes nothing becomes a check; see `LogEntryWriter.writeCheck`.
extension WritePreparer {
    func prepareCheckNotExists(
        _ request: borrowing VersionRecord, for requester: Requester, in tree: borrowing DataTree,
        into entry: inout LogEntryWriter
    ) throws(ZooKeeperError) {
        guard request.path.isValidPath else { throw .badArguments }
        if let node = state(of: request.path.withoutRootSlash, in: tree) {
            try checkAccess(to: node, .read, for: requester, in: tree)
            if request.version == -1 || request.version == node.stat.version { throw .nodeExists }
        }
        entry.writeCheck(for: .checkNotExists)
    }

    func prepareCheckStat(
        _ request: borrowing VersionRecord, _ expected: Stat, for requester: Requester,
        in tree: borrowing DataTree, into entry: inout LogEntryWriter
    ) throws(ZooKeeperError) {
        guard request.path.isValidPath else { throw .badArguments }
        guard let node = state(of: request.path.withoutRootSlash, in: tree) else { throw .noNode }
        try checkAccess(to: node, .read, for: requester, in: tree)
        try checkVersion(request.version, against: node.stat.version)
        let stat = node.stat.clientStat(
            dataLength: node.dataLength, numChildren: node.numChildren,
            extendedTypes: settings.extendedTypes)
        guard zip(expected.fields, stat.fields).allSatisfy({ $0 == -1 || $0 == $1 }) else {
            throw .badVersion
        }
        entry.writeCheck(for: .checkStat)
    }

    mutating func prepareCreateIfNotExists(
        _ request: borrowing CreateBody, for requester: Requester, in tree: borrowing DataTree,
        into entry: inout LogEntryWriter
    ) throws(ZooKeeperError) {
        if CreateMode(rawValue: request.flags)?.isSequential == true { throw .badArguments }
        do throws(ZooKeeperError) {
            try prepareCreate(request, .create, for: requester, in: tree, into: &entry)
        } catch {
            guard error == .nodeExists else { throw error }
            entry.writeCheck(of: Path([UInt8](copying: request.path)), for: .createIfNotExists)
        }
    }

    mutating func prepareTryRemove(
        _ request: borrowing VersionRecord, for requester: Requester, in tree: borrowing DataTree,
        into entry: inout LogEntryWriter
    ) throws(ZooKeeperError) {
        do throws(ZooKeeperError) {
            try prepareDelete(request, for: requester, in: tree, into: &entry)
        } catch {
            guard error == .noNode || error == .badVersion || error == .notEmpty else {
                throw error
            }
            entry.writeCheck(for: .tryRemove)
        }
    }
}

extension LogEntryWriter {
    /// Writes a check in place of one of Keeper's operations. Applying a check does nothing, so its
    /// version field is reused to identify the operation: it holds the negated op code.
    mutating func writeCheck(of path: Path = .root, for code: OpCode) {
        let bytes = path.bytes
        let record = VersionRecord(path: bytes.raw, version: code.checkVersion)
        write(.check, byteCount: record.byteCount) { record.write(to: &$0) }
    }
}

extension OpCode {
    /// See `LogEntryWriter.writeCheck`.
    var checkVersion: Int32 { -rawValue }
}

extension Stat {
    fileprivate var fields: [Int64] {
        let counts = [version, cversion, aversion, dataLength, numChildren].map { Int64($0) }
        return [czxid.rawValue, mzxid.rawValue, pzxid.rawValue, ctime, mtime, ephemeralOwner]
            + counts
    }
}
