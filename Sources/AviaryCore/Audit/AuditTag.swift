import AviaryWire
import NIOCore

/// The requester of a change, and the details of the request that its transaction omits.
struct AuditAuthor: Sendable {
    /// The requester's identities, without password hashes.
    var identities: [Identity] = []
    /// The requester's address; empty for the server's own changes.
    var host: ByteString = ""
    /// The flags of each create, in order.
    var createFlags: [UInt8] = []
}

/// Audit information appended after a transaction's digest, so that every member can write the
/// transaction's audit lines. Apache ignores bytes after the digest.
struct AuditTag: Sendable {
    /// The process that is responsible for writing the audit lines.
    var writer: Int64
    var isLeaders: Bool
    /// The zxid up to which `writer` had written its audit lines.
    var written: Zxid
    /// The zxid up to which every change had been written to at least one member's audit log.
    var covered: Zxid
    var author: AuditAuthor

    private static let magic: Int32 = 0x4156_4131
    private static let maximumIdentities = 32
    private static let maximumNameBytes = 1024

    func write(to buffer: inout ByteBuffer) {
        buffer.writeMultipleIntegers(Self.magic, writer, written.rawValue, covered.rawValue)
        buffer.writeBool(isLeaders)
        buffer.writeJute(author.host)
        buffer.writeJute(author.createFlags)
        let identities = author.identities.prefix(Self.maximumIdentities)
        buffer.writeInteger(Int32(identities.count))
        for identity in identities {
            buffer.writeJute(identity.scheme)
            buffer.writeJute(Array(identity.id.bytes.prefix(Self.maximumNameBytes)))
        }
    }

    /// Reads a tag. Returns nil if the transaction ends here, or the following bytes are not a tag.
    static func read(from reader: inout JuteReader) throws(WireError) -> AuditTag? {
        guard reader.remaining >= 4, try reader.readInt() == magic else { return nil }
        let (writer, written, covered) = try (
            reader.readLong(), reader.readLong(), reader.readLong()
        )
        let isLeaders = try reader.readBool()
        var author = try AuditAuthor(
            host: reader.readString() ?? "", createFlags: reader.readBuffer() ?? [])
        for _ in 0..<(try reader.readCount(elementSize: 8) ?? 0) {
            author.identities.append(
                try Identity(scheme: reader.readString() ?? "", id: reader.readString() ?? ""))
        }
        return AuditTag(
            writer: writer, isLeaders: isLeaders, written: Zxid(written), covered: Zxid(covered),
            author: author)
    }
}
