package import AviaryWire

/// One line of the audit log: a change that a client requested, and its outcome.
package struct AuditEntry: Hashable, Sendable {
    package enum Operation: Hashable, Sendable {
        /// `flags` is the create mode of the request.
        case create(flags: Int32)
        case delete
        case setData
        case setACL([ACL])
        /// A multi that failed as a whole.
        case multi
        case reconfigure
        /// An ephemeral node was deleted because its session ended.
        case expiry
        /// An administrator closed a session. This and the following cases are words or HTTP requests.
        case closeSession
        /// A snapshot of the tree was taken.
        case snapshot
        /// The tree was replaced.
        case restore
        /// Connections were closed, so that their clients move.
        case shed
        case reload
        /// A stream of the change feed, or of a continuous backup, was opened.
        case changes
        case backup
    }

    package let operation: Operation
    /// The created path, or the requested one if the operation failed.
    package let path: ByteString?
    package let session: SessionID
    package let identities: [Identity]
    /// Empty if no client requested the change.
    package let host: ByteString
    package let isSuccess: Bool
    /// Set on the last entry of a transaction. The driver passes this zxid to
    /// `ServerCore.auditWritten` after writing the entry.
    package var completes: Zxid?
    /// The transaction's zxid, if this server logs the entry on behalf of a member that may not
    /// have logged it.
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
