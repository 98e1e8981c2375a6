package import NIOCore

/// The permissions that an ACL entry grants.
public struct Permissions: OptionSet, Hashable, Sendable {
    public let rawValue: Int32

    public init(rawValue: Int32) {
        self.rawValue = rawValue
    }

    public static let read = Permissions(rawValue: 1)
    public static let write = Permissions(rawValue: 2)
    public static let create = Permissions(rawValue: 4)
    public static let delete = Permissions(rawValue: 8)
    public static let admin = Permissions(rawValue: 16)
    public static let all = Permissions(rawValue: 31)
}

/// A scheme and an id, which identify a client or the subject of an ACL entry.
public struct Identity: Hashable, Sendable {
    public var scheme: ByteString
    public var id: ByteString

    public init(scheme: ByteString, id: ByteString) {
        self.scheme = scheme
        self.id = id
    }
}

/// One entry of a node's access control list.
public struct ACL: WireRecord, Hashable, Sendable {
    /// Stored and returned verbatim; bits outside `all` are ignored.
    public var permissions: Permissions
    public var identity: Identity

    public init(_ permissions: Permissions, _ scheme: ByteString, _ id: ByteString) {
        self.permissions = permissions
        self.identity = Identity(scheme: scheme, id: id)
    }

    public static let openToAll = [ACL(.all, "world", "anyone")]
    /// Grants all permissions to the node's creator, which must have authenticated.
    public static let creatorOnly = [ACL(.all, "auth", "")]
    /// The ACL of `/zookeeper/config`.
    public static let readableByAll = [ACL(.read, "world", "anyone")]

    package init(from reader: inout JuteReader) throws(WireError) {
        let (permissions, scheme, id) = try Self.readFields(from: &reader)
        self.init(
            permissions, ByteString(repairing: [UInt8](copying: reader.span(scheme))),
            ByteString(repairing: [UInt8](copying: reader.span(id))))
    }

    /// Reads an entry without copying its strings.
    @inline(__always)
    static func readFields(from reader: inout JuteReader) throws(WireError)
        -> (permissions: Permissions, scheme: Range<Int>, id: Range<Int>)
    {
        let permissions = Permissions(rawValue: try reader.readInt())

        // A null scheme becomes "", which matches no provider.
        let scheme = try reader.readRange() ?? 0..<0
        if let id = try reader.readRange() { return (permissions, scheme, id) }

        // A null id is allowed only for schemes that ignore it.
        let auth = creatorOnly[0].identity.scheme.bytes
        guard scheme.isEmpty || reader.span(scheme).isEqual(to: auth.raw) else {
            throw .unexpectedNull
        }
        return (permissions, scheme, 0..<0)
    }

    package func write(to buffer: inout ByteBuffer) {
        buffer.writeInteger(permissions.rawValue)
        buffer.writeJute(identity.scheme)
        buffer.writeJute(identity.id)
    }

    /// The minimum encoded size of an entry.
    package static let minimumByteCount = 12

    /// The encoded size.
    package var byteCount: Int {
        Self.minimumByteCount + identity.scheme.bytes.count + identity.id.bytes.count
    }

    /// Reads an ACL list; nil if the list is null.
    package static func readList(from reader: inout JuteReader) throws(WireError) -> [ACL]? {
        // Fast path: nearly every node has this ACL, so share one array.
        if startsWithOpenToAll(reader) {
            try reader.skip(openToAllBytes.count)
            return openToAll
        }

        guard let count = try reader.readCount(elementSize: minimumByteCount) else { return nil }
        var list: [ACL] = []
        list.reserveCapacity(count)
        for _ in 0..<count { list.append(try ACL(from: &reader)) }
        return list
    }

    package static func writeList(_ list: [ACL], to buffer: inout ByteBuffer) {
        buffer.writeFields(byteCount: byteCount(ofList: list)) { writeList(list, to: &$0) }
    }

    static func byteCount(ofList list: [ACL]) -> Int {
        if list.isOpenToAll { return openToAllBytes.count }
        return list.reduce(4) { $0 + $1.byteCount }
    }

    static func writeList(_ list: [ACL], to fields: inout JuteFields) {
        if list.isOpenToAll {
            fields.writeBytes(openToAllBytes.raw)
            return
        }
        fields.write(Int32(list.count))
        for entry in list {
            fields.write(entry.permissions.rawValue)
            fields.write(entry.identity.scheme.bytes)
            fields.write(entry.identity.id.bytes)
        }
    }

    /// `openToAll`, encoded.
    static let openToAllBytes: [UInt8] = {
        var buffer = ByteBuffer()
        buffer.writeVector(openToAll) { $1.write(to: &$0) }
        return Array(buffer.readableBytesView)
    }()

    static func startsWithOpenToAll(_ reader: borrowing JuteReader) -> Bool {
        let expected = openToAllBytes
        guard reader.remaining >= expected.count else { return false }
        let found = reader.span(reader.position..<reader.position + expected.count)
        return found.isEqual(to: expected.raw)
    }
}

extension [ACL] {
    /// Whether this is the default ACL. The length of the first id rules out most others, at a fraction of
    /// the cost of comparing them.
    @inline(__always)
    package var isOpenToAll: Bool {
        count == 1 && self[0].identity.id.bytes.count == "anyone".utf8.count
            && self == ACL.openToAll
    }

    /// What the list lets every client do.
    package var worldPermissions: Permissions {
        if isEmpty { return .all }
        return reduce(into: []) { granted, entry in
            if entry.identity == ACL.openToAll[0].identity {
                granted.formUnion(entry.permissions.intersection(.all))
            }
        }
    }

    /// Whether this list, in place of `old`, lets every client do something that it could not.
    package func opens(_ old: [ACL]) -> Bool {
        !worldPermissions.isSubset(of: old.worldPermissions)
    }
}
