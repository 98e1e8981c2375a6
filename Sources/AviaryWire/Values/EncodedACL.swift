import NIOCore

/// A well-formed ACL list, borrowed from its buffer. A server looks it up among the lists that it
/// knows, so that it decodes each only once.
package struct EncodedACL: ~Escapable {
    package let bytes: RawSpan
    /// The number of entries; nil if the list is null.
    package let count: Int?
    package let isOpenToAll: Bool

    @_lifetime(copy reader) @inline(__always)
    package init(from reader: inout JuteReader) throws(WireError) {
        let start = reader.position
        let isOpenToAll = ACL.startsWithOpenToAll(reader)
        var count: Int? = 1
        if isOpenToAll {
            try reader.skip(ACL.openToAllBytes.count)
        } else {
            count = try reader.readCount(elementSize: ACL.minimumByteCount)
            for _ in 0..<(count ?? 0) { _ = try ACL.readFields(from: &reader) }
        }
        self.bytes = reader.span(start..<reader.position)
        self.count = count
        self.isOpenToAll = isOpenToAll
    }

    /// The entries; nil if the list is null.
    package var list: [ACL]? {
        var reader = JuteReader(bytes)
        do {
            return try ACL.readList(from: &reader)
        } catch {
            preconditionFailure("a well-formed list can be read again")
        }
    }

    /// Whether `list` has the same entries. It allocates nothing.
    package func isEqual(to list: [ACL]) -> Bool {
        guard count == list.count else { return false }
        var reader = JuteReader(bytes.extracting(droppingFirst: MemoryLayout<Int32>.size))
        for entry in list {
            guard let fields = try? ACL.readFields(from: &reader),
                fields.permissions == entry.permissions,
                reader.span(fields.id).isEqual(to: entry.identity.id.bytes.raw),
                reader.span(fields.scheme).isEqual(to: entry.identity.scheme.bytes.raw)
            else { return false }
        }
        return true
    }
}

extension [ACL] {
    /// Lends the list in its encoded form.
    package func withEncoding<Result>(_ body: (borrowing EncodedACL) -> Result) -> Result {
        var buffer = ByteBuffer()
        ACL.writeList(self, to: &buffer)
        var reader = JuteReader(buffer.readableBytesSpan)
        guard let encoded = try? EncodedACL(from: &reader) else {
            preconditionFailure("a list that was just written can be read")
        }
        return body(encoded)
    }
}
