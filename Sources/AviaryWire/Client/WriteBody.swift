/// The body of any kind of create, borrowed from its frame.
package struct CreateBody: ~Escapable {
    package let path: RawSpan
    /// Nil for null data.
    package let data: RawSpan?
    package let acl: EncodedACL
    package let flags: Int32
    /// The time to live, which only createTTL has.
    package let ttlMilliseconds: Int64?

    @_lifetime(copy reader)
    package init(_ code: OpCode, from reader: inout JuteReader) throws(WireError) {
        let path = try reader.readPresentRange()
        let data = try reader.readRange()
        let acl = try EncodedACL(from: &reader)
        let flags = try reader.readInt()
        let ttl = code == .createTTL ? try reader.readLong() : nil
        self.path = reader.span(path)
        self.data = reader.span(data)
        self.acl = acl
        self.flags = flags
        self.ttlMilliseconds = ttl
    }
}

/// Iterates over the operations of a multi without copying them from the frame.
package struct MultiBody: ~Escapable {
    /// Positioned at the body of the operation that `next` last returned.
    package var reader: JuteReader

    @_lifetime(copy reader)
    package init(_ reader: consuming JuteReader) {
        self.reader = reader
    }

    /// Returns nil after the last operation. Read each body before calling this again.
    package mutating func next() throws(WireError) -> OpCode? {
        let header = try MultiHeader(from: &reader)
        if header.done { return nil }
        guard let code = OpCode(rawValue: header.type) else { throw .unknownType(header.type) }
        return code
    }

    /// The next operation of a multi that `WriteBody` has already validated and counted.
    package mutating func nextOfRead() -> OpCode {
        guard let code = try? next() else {
            preconditionFailure("a validated operation can be read again")
        }
        return code
    }
}

/// The body of a write request, validated as well-formed.
///
/// A path that is not valid UTF-8 is left as is. Java's decoder would substitute U+FFFD, which is
/// illegal in a path, so the path is invalid either way.
package struct WriteBody: ~Escapable {
    package let code: OpCode
    package let reader: JuteReader
    /// The number of operations in a multi.
    package let operationCount: Int
    /// The op codes, by index, of a multi's operations that the transaction records under another
    /// type: create2 and Keeper's extensions. Their replies need the requested type. Nil if there
    /// are none, which is cheaper to pass around than an empty dictionary.
    package let requestedCodes: [Int: OpCode]?
    /// Whether the request is one of Keeper's extensions, or a multi that contains one.
    package let usesExtensions: Bool

    /// - Parameter allowsExtensions: if false, Keeper's extensions are unknown types.
    @_lifetime(copy reader)
    package init(
        _ code: OpCode, _ reader: consuming JuteReader, allowsExtensions: Bool
    ) throws(WireError) {
        var probe = copy reader
        var count = 0
        var requestedCodes: [Int: OpCode]?
        var usesExtensions = false
        switch code {
        case .multi:
            var multi = MultiBody(probe)
            while let operation = try multi.next() {
                let isExtension = operation.kind == .keeperWrite
                if isExtension { usesExtensions = true }
                if isExtension || operation == .create2 {
                    if requestedCodes == nil { requestedCodes = [:] }
                    requestedCodes?[count] = operation
                }
                count += 1
                try Self.readOver(operation, &multi.reader)
            }
        case .create, .create2, .createContainer, .createTTL:
            _ = try CreateBody(code, from: &probe)
        case .delete: _ = try VersionRecord(from: &probe)
        case .setData: _ = try SetDataRecord(from: &probe)
        case .setACL: _ = try SetACLBody(from: &probe)
        case .reconfig: _ = try ReconfigRequest(from: &probe)
        case .checkNotExists, .createIfNotExists, .removeRecursive, .checkStat, .tryRemove:
            usesExtensions = true
            _ = try OperationOutline(code, from: &probe)
        case .notification, .exists, .getData, .getACL, .getChildren, .sync, .ping, .getChildren2,
            .check, .checkWatches, .removeWatches, .deleteContainer, .multiRead, .auth, .setWatches,
            .sasl, .getEphemerals, .getAllChildrenNumber, .setWatches2, .addWatch, .whoAmI,
            .createSession, .closeSession, .error, .filteredList, .listWithStatAndData:
            throw .unknownType(code.rawValue)
        }
        if usesExtensions && !allowsExtensions { throw .unknownType(code.rawValue) }
        self.code = code
        self.reader = reader
        operationCount = count
        self.requestedCodes = requestedCodes
        self.usesExtensions = usesExtensions
    }

    /// Validates and skips one operation of a multi.
    private static func readOver(
        _ code: OpCode, _ reader: inout JuteReader
    ) throws(WireError) {
        switch code {
        case .create, .create2, .createContainer, .createTTL, .createIfNotExists:
            try check(CreateBody(code, from: &reader).flags, code)
        case .delete, .check: _ = try VersionRecord(from: &reader)
        case .setData: _ = try SetDataRecord(from: &reader)
        case .checkNotExists, .removeRecursive, .checkStat, .tryRemove:
            _ = try OperationOutline(code, from: &reader)
        case .notification, .exists, .getData, .getACL, .setACL, .getChildren, .sync, .ping,
            .getChildren2, .multi, .reconfig, .checkWatches, .removeWatches, .deleteContainer,
            .multiRead, .auth, .setWatches, .sasl, .getEphemerals, .getAllChildrenNumber,
            .setWatches2, .addWatch, .whoAmI, .createSession, .closeSession, .error, .filteredList,
            .listWithStatAndData:
            throw .unknownType(code.rawValue)
        }
    }

    /// The flags must be a known mode, and a TTL mode requires createTTL.
    static func check(_ flags: Int32, _ code: OpCode) throws(WireError) {
        guard let mode = CreateMode(rawValue: flags), !mode.isTTL || code == .createTTL else {
            throw .unknownType(flags)
        }
    }
}
