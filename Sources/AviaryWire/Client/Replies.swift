// Client-side decoders for replies that the server writes directly, without a record type.

/// The reply of getData, and of reconfig.
package struct DataReply: Hashable, Sendable {
    package var data: [UInt8]?
    package var stat: Stat

    package init(from reader: inout JuteReader) throws(WireError) {
        data = try reader.readBuffer()
        stat = try Stat(from: &reader)
    }
}

/// The reply of create2, createContainer and createTTL.
package struct CreateReply: Hashable, Sendable {
    package var path: Path
    package var stat: Stat

    package init(from reader: inout JuteReader) throws(WireError) {
        path = try reader.readPath()
        stat = try Stat(from: &reader)
    }
}

extension JuteReader {
    /// A vector of strings, as in getChildren and getEphemerals replies. Null reads as empty.
    package mutating func readStrings() throws(WireError) -> [ByteString] {
        let count = try readCount(elementSize: 4) ?? 0
        var strings: [ByteString] = []
        strings.reserveCapacity(count)
        for _ in 0..<count {
            guard let string = try readString() else { throw .unexpectedNull }
            strings.append(string)
        }
        return strings
    }

    /// The reply of whoAmI: schemes and users.
    package mutating func readIdentities() throws(WireError) -> [Identity] {
        let count = try readCount(elementSize: 8) ?? 0
        var identities: [Identity] = []
        identities.reserveCapacity(count)
        for _ in 0..<count {
            let scheme = try readString() ?? ""
            identities.append(Identity(scheme: scheme, id: try readString() ?? ""))
        }
        return identities
    }
}

/// One result of a multi or multiRead.
package enum MultiReply: Hashable, Sendable {
    case created(Path, Stat?)
    case deleted
    case checked
    case dataSet(Stat)
    case data(DataReply)
    case children([ByteString])
    /// A `ZooKeeperError`'s raw value; 0 for the operations before the one that failed.
    case error(Int32)

    /// All results of a reply.
    package static func readList(from reader: inout JuteReader) throws(WireError) -> [MultiReply] {
        var results: [MultiReply] = []
        while true {
            let header = try MultiHeader(from: &reader)
            if header.done { return results }
            // In Keeper's dialect the result of a failed read keeps its op code, and has no body.
            let isBare = header.error != 0 && header.type != OpCode.error.rawValue
            results.append(
                isBare ? .error(header.error) : try MultiReply(type: header.type, from: &reader))
        }
    }

    private init(type: Int32, from reader: inout JuteReader) throws(WireError) {
        guard let code = OpCode(rawValue: type) else { throw .unknownType(type) }
        switch code {
        case .create: self = .created(try reader.readPath(), nil)
        case .create2, .createContainer, .createTTL:
            let reply = try CreateReply(from: &reader)
            self = .created(reply.path, reply.stat)
        case .delete: self = .deleted
        case .check: self = .checked
        case .setData: self = .dataSet(try Stat(from: &reader))
        case .getData: self = .data(try DataReply(from: &reader))
        case .getChildren: self = .children(try reader.readStrings())
        case .error: self = .error(try reader.readInt())
        case .notification, .exists, .getACL, .setACL, .sync, .ping, .getChildren2, .multi,
            .reconfig, .checkWatches, .removeWatches, .deleteContainer, .multiRead, .auth,
            .setWatches, .sasl, .getEphemerals, .getAllChildrenNumber, .setWatches2, .addWatch,
            .whoAmI, .createSession, .closeSession, .filteredList, .checkNotExists,
            .createIfNotExists, .removeRecursive, .checkStat, .tryRemove, .listWithStatAndData:
            throw .unknownType(type)
        }
    }
}
