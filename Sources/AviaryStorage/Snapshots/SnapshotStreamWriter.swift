package import AviaryCore
package import NIOCore

/// The constants of the stream that follows a leader's SNAP.
enum SnapshotStreamFormat {
    /// The string that ends the stream. There is no checksum, so only the signature distinguishes a
    /// complete stream from a truncated one.
    static let signature = Array("BenWasHere".utf8)
}

/// Writes a tree as a leader sends it to a learner, right after the packet SNAP: no header, no
/// checksum, no digest, and a signature at the end.
///
/// Source: LearnerHandler.run and SerializeUtils.serializeSnapshot, ZooKeeper 3.9.5.
package struct SnapshotStreamWriter: Sendable {
    private var body: SnapshotBody
    private var isSigned = false

    /// - Parameter snapshot: the tree at the zxid of the SNAP packet.
    package init(_ snapshot: TreeSnapshot) {
        body = SnapshotBody(snapshot)
    }

    /// Writes whole records until the buffer holds at least `count` bytes.
    ///
    /// - Returns: false if the buffer holds the final chunk.
    package mutating func writeNext(to buffer: inout ByteBuffer, atLeast count: Int) -> Bool {
        if body.writeNext(to: &buffer, atLeast: count) { return true }
        if !isSigned {
            buffer.writeInteger(Int32(SnapshotStreamFormat.signature.count))
            buffer.writeBytes(SnapshotStreamFormat.signature)
            isSigned = true
        }
        return false
    }
}
