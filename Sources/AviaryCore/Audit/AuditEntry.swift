package import AviaryWire

/// A change that a client has asked for, and what came of it: a line of the audit log.
package struct AuditEntry: Hashable, Sendable {
    package enum Operation: Hashable, Sendable {
        /// By the flags of the request.
        case create(flags: Int32)
        case delete
        case setData
        case setACL([ACL])
        /// One that failed as a whole.
        case multi
        case reconfigure
        /// An ephemeral node went with its session.
        case expiry
        /// Asked for by HTTP, as all that follows: an administrator ended somebody's session.
        case closeSession
        /// The tree was copied.
        case snapshot
        /// The tree was replaced.
        case restore
    }

    package let operation: Operation
    /// As created, or as asked for if it failed.
    package let path: ByteString?
    package let session: SessionID
    package let identities: [Identity]
    /// Empty if no client has asked for it.
    package let host: ByteString
    package let isSuccess: Bool
    /// On the last entry of a transaction: the driver passes it to `ServerCore.auditWritten` once it is written.
    package var completes: Zxid?
    /// The transaction, if this server writes the entry for a member that may have failed to.
    package var takenOver: Zxid?

    package init(
        operation: Operation, path: ByteString?, session: SessionID, identities: [Identity],
        host: ByteString, isSuccess: Bool
    ) {
        self.operation = operation
        self.path = path
        self.session = session
        self.identities = identities
        self.host = host
        self.isSuccess = isSuccess
    }
}
