/// A setData, borrowed from its buffer. The request body and the log record have the same layout,
/// and differ only in the meaning of the version.
package struct SetDataRecord: ~Escapable {
    package let path: RawSpan
    /// Nil for null data.
    package let data: RawSpan?
    package let version: Int32

    @_lifetime(copy path, copy data)
    package init(path: RawSpan, data: RawSpan?, version: Int32) {
        self.path = path
        self.data = data
        self.version = version
    }

    @_lifetime(copy reader) @inline(__always)
    package init(from reader: inout JuteReader) throws(WireError) {
        let path = try reader.readPresentRange()
        let data = try reader.readRange()
        let version = try reader.readInt()
        self.path = reader.span(path)
        self.data = reader.span(data)
        self.version = version
    }

    package var byteCount: Int { 12 + path.byteCount + (data?.byteCount ?? 0) }

    @inline(__always)
    package func write(to fields: inout JuteFields) {
        fields.write(path)
        fields.write(data)
        fields.write(version)
    }
}

/// A borrowed path and a version: the body of a delete or check request, or a check's log record.
package struct VersionRecord: ~Escapable {
    package let path: RawSpan
    /// -1 matches any version.
    package let version: Int32

    @_lifetime(copy path)
    package init(path: RawSpan, version: Int32) {
        self.path = path
        self.version = version
    }

    @_lifetime(copy reader)
    package init(from reader: inout JuteReader) throws(WireError) {
        let path = try reader.readPresentRange()
        let version = try reader.readInt()
        self.path = reader.span(path)
        self.version = version
    }

    package var byteCount: Int { 8 + path.byteCount }

    package func write(to fields: inout JuteFields) {
        fields.write(path)
        fields.write(version)
    }
}

/// A setACL, borrowed from its buffer. The request body and the log record have the same layout.
package struct SetACLBody: ~Escapable {
    package let path: RawSpan
    package let acl: EncodedACL
    package let version: Int32

    @_lifetime(copy reader)
    package init(from reader: inout JuteReader) throws(WireError) {
        let path = try reader.readPresentRange()
        let acl = try EncodedACL(from: &reader)
        let version = try reader.readInt()
        self.path = reader.span(path)
        self.acl = acl
        self.version = version
    }
}

/// The log record of a setACL that is to be written.
package struct SetACLRecord: ~Escapable {
    private let path: RawSpan
    private let acl: [ACL]
    private let version: Int32

    @_lifetime(copy path)
    package init(path: RawSpan, acl: [ACL], version: Int32) {
        self.path = path
        self.acl = acl
        self.version = version
    }

    package var byteCount: Int { 8 + path.byteCount + ACL.byteCount(ofList: acl) }

    package func write(to fields: inout JuteFields) {
        fields.write(path)
        ACL.writeList(acl, to: &fields)
        fields.write(version)
    }
}

/// The log record of a create, borrowed from its buffer.
package struct CreateRecord: ~Escapable {
    package let path: RawSpan
    /// Nil for null data.
    package let data: RawSpan?
    package let acl: [ACL]
    package let isEphemeral: Bool
    /// The parent's stored cversion after the create; nil in logs older than 3.4.
    package let parentCVersion: Int32?
    package let ttlMilliseconds: Int64

    @_lifetime(copy path, copy data)
    package init(
        path: RawSpan, data: RawSpan?, acl: [ACL], isEphemeral: Bool, parentCVersion: Int32?,
        ttlMilliseconds: Int64
    ) {
        self.path = path
        self.data = data
        self.acl = acl
        self.isEphemeral = isEphemeral
        self.parentCVersion = parentCVersion
        self.ttlMilliseconds = ttlMilliseconds
    }

    /// - Parameter decodeACL: gives the entries of a list other than the open one.
    @_lifetime(copy reader)
    package init(
        _ type: OpCode, from reader: inout JuteReader,
        decodeACL: (borrowing EncodedACL) -> [ACL] = { $0.list ?? [] }
    ) throws(WireError) {
        let path = try reader.readPresentRange()
        let data = try reader.readRange()
        let encoded = try EncodedACL(from: &reader)
        let acl = encoded.isOpenToAll ? ACL.openToAll : decodeACL(encoded)
        let hasFlag = Self.hasFlag(type)
        let isEphemeral = hasFlag ? try reader.readBool() : false
        // Records from before 3.4 end here; they never carry a digest.
        var parentCVersion: Int32?
        if !hasFlag || reader.remaining >= 4 {
            let version = try reader.readInt()
            parentCVersion = version == -1 ? nil : version
        }
        let ttl = type == .createTTL ? try reader.readLong() : 0
        self.path = reader.span(path)
        self.data = reader.span(data)
        self.acl = acl
        self.isEphemeral = isEphemeral
        self.parentCVersion = parentCVersion
        self.ttlMilliseconds = ttl
    }

    package func byteCount(_ type: OpCode) -> Int {
        let strings = 8 + path.byteCount + (data?.byteCount ?? 0)
        let flag = Self.hasFlag(type) ? 1 : 0
        let ttl = type == .createTTL ? 8 : 0
        return strings + ACL.byteCount(ofList: acl) + flag + 4 + ttl
    }

    package func write(_ type: OpCode, to fields: inout JuteFields) {
        fields.write(path)
        fields.write(data)
        ACL.writeList(acl, to: &fields)
        if Self.hasFlag(type) { fields.write(isEphemeral) }
        fields.write(parentCVersion ?? -1)
        if type == .createTTL { fields.write(ttlMilliseconds) }
    }

    /// Whether the record has an ephemeral flag.
    private static func hasFlag(_ type: OpCode) -> Bool { type == .create || type == .create2 }
}
