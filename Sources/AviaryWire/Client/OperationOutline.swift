/// An operation's position in its frame, and the fields needed to enforce limits. It supports every
/// operation that a multi or multiRead can hold, in ZooKeeper's or Keeper's dialect, and copies
/// nothing.
package struct OperationOutline: Hashable, Sendable {
    package let code: OpCode
    /// Ranges in the reader's bytes.
    package let body: Range<Int>
    package let path: Range<Int>
    /// The flags of a create; nil for other operations.
    package let createFlags: Int32?

    /// Reads an operation's outline, and advances the reader past the operation.
    package init(_ code: OpCode, from reader: inout JuteReader) throws(WireError) {
        let start = reader.position
        var probe = copy reader
        let path = try probe.readPresentRange()
        var flags: Int32?
        switch code {
        case .create, .create2, .createContainer, .createTTL, .createIfNotExists:
            flags = try CreateBody(code, from: &reader).flags
        case .delete, .check, .checkNotExists, .removeRecursive, .tryRemove:
            _ = try VersionRecord(from: &reader)
        case .checkStat:
            _ = try VersionRecord(from: &reader)
            try reader.skip(Stat.byteCount)
        case .setData: _ = try SetDataRecord(from: &reader)
        case .exists, .getData, .getChildren, .getChildren2: _ = try ReadRequest(from: &reader)
        case .filteredList, .listWithStatAndData: _ = try ListRequest(code, from: &reader)
        case .notification, .getACL, .setACL, .sync, .ping, .multi, .reconfig, .checkWatches,
            .removeWatches, .deleteContainer, .multiRead, .auth, .setWatches, .sasl, .getEphemerals,
            .getAllChildrenNumber, .setWatches2, .addWatch, .whoAmI, .createSession, .closeSession,
            .error:
            throw .unknownType(code.rawValue)
        }
        self.code = code
        self.body = start..<reader.position
        self.path = path
        createFlags = flags
    }

    /// The operations of a multi or multiRead, or else the request itself.
    package static func all(in code: OpCode, _ body: JuteReader) throws(WireError) -> [Self] {
        var multi = MultiBody(body)
        guard code == .multi || code == .multiRead else {
            return [try Self(code, from: &multi.reader)]
        }
        var operations: [Self] = []
        while let next = try next(in: &multi) { operations.append(next) }
        return operations
    }

    /// Reads the next operation; nil after the last. Use this for requests that can be very long.
    package static func next(in multi: inout MultiBody) throws(WireError) -> Self? {
        guard let code = try multi.next() else { return nil }
        return try Self(code, from: &multi.reader)
    }

    /// Whether the operation asks for an ephemeral node.
    package var createsEphemeral: Bool {
        guard let createFlags, code != .createContainer, code != .createTTL else { return false }
        return CreateMode(rawValue: createFlags)?.isEphemeral == true
    }
}
