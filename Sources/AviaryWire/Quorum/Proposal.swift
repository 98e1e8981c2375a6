package import NIOCore

/// One proposed or logged transaction. On the path of writes, transactions travel in a `ProposalRun`.
package struct Proposal: Hashable, Sendable {
    package let zxid: Zxid
    /// Header, record and digest, as encoded in the log and on the wire.
    package let bytes: ByteBuffer

    package init(zxid: Zxid, bytes: ByteBuffer) {
        self.zxid = zxid
        self.bytes = bytes
    }
}
