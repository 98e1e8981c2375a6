package import AviaryCore
import AviaryWire
package import NIOCore

/// Produces the bytes of a snapshot file in chunks. As in ZooKeeper 3.9, the file has three
/// sections: tree, digest and last zxid. Each ends with a seal, the checksum of everything before
/// it.
///
/// Source: FileSnap.serialize and SerializeUtils, ZooKeeper 3.9.5.
package struct SnapshotContent: Sendable {
    private var body: SnapshotBody
    private var checksum = Adler32()
    private var isBegun = false
    private let zxid: Zxid
    /// Nil if the tree is a possibly fuzzy snapshot from a leader, whose digest would be
    /// meaningless. The section is then left empty, as in Apache.
    private let digest: UInt64?

    package init(_ snapshot: TreeSnapshot) {
        self.init(snapshot, isReceived: false)
    }

    init(_ snapshot: TreeSnapshot, isReceived: Bool) {
        body = SnapshotBody(snapshot)
        zxid = snapshot.zxid
        digest = isReceived ? nil : snapshot.digest
    }

    /// The total size. O(nodes).
    package var byteCount: Int {
        SnapshotFormat.headerByteCount + body.byteCount + SnapshotFormat.digestByteCount
            + SnapshotFormat.zxidByteCount + 3 * SnapshotFormat.sealByteCount
    }

    /// Writes whole records into an empty buffer, until it holds at least `count` bytes.
    ///
    /// - Returns: false if the buffer holds the final chunk.
    package mutating func writeNext(to buffer: inout ByteBuffer, atLeast count: Int) -> Bool {
        precondition(buffer.readableBytes == 0, "each piece has a buffer to itself")
        if !isBegun {
            buffer.writeInteger(SnapshotFormat.magic)
            buffer.writeInteger(SnapshotFormat.version)
            buffer.writeInteger(SnapshotFormat.databaseID)
            isBegun = true
        }
        if body.writeNext(to: &buffer, atLeast: count) {
            checksum.update(buffer.readableBytesSpan)
            return true
        }
        var summed = 0
        seal(&buffer, &summed)
        buffer.writeInteger(digest == nil ? Zxid.zero.rawValue : zxid.rawValue)
        buffer.writeInteger(TxnDigest.currentVersion)
        buffer.writeInteger(digest ?? 0)
        seal(&buffer, &summed)
        buffer.writeInteger(zxid.rawValue)
        seal(&buffer, &summed)
        return false
    }

    /// Ends a part with the checksum of everything so far. The seal itself is covered by the next
    /// checksum.
    ///
    /// - Parameter summed: how many of the buffer's bytes are in the checksum.
    private mutating func seal(_ buffer: inout ByteBuffer, _ summed: inout Int) {
        checksum.update(buffer.readableBytesSpan.extracting(droppingFirst: summed))
        summed = buffer.readableBytes
        buffer.writeInteger(checksum.value)
        buffer.writeBytes(SnapshotFormat.end)
    }
}
