package import AviaryWire

/// A create that the ACL of the root refused. The client sees only `NoAuth`, so the log says how to let it in.
package struct RefusedTopLevelNode: Hashable, Sendable {
    fileprivate static let maximumPathBytes = 256

    package let path: Path
    /// The client's certificate or SASL user. Other logins are left out, since a `digest` identity
    /// contains the hash of a password.
    package let client: Identity?
    /// Whether an administrator could create this node for the client. That is not so if it exists,
    /// or is to be ephemeral or sequential.
    package let canBeProvided: Bool
}

extension WritePreparer {
    @inline(never)
    mutating func noteRefusal(
        ofTopLevel path: RawSpan, _ mode: CreateMode, _ requester: Requester,
        _ tree: borrowing DataTree
    ) {
        guard path.byteCount <= RefusedTopLevelNode.maximumPathBytes, path.isValidPath,
            !path.isRoot, topLevelNotices.admits(at: requester.time)
        else { return }

        let isMissing = state(of: path, in: tree) == nil
        let refused = RefusedTopLevelNode(
            path: Path([UInt8](copying: path)),
            client: requester.identities.first { $0.scheme == "x509" || $0.scheme == "sasl" },
            canBeProvided: isMissing && !mode.isEphemeral && !mode.isSequential)
        notices.append(.topLevelNodeRefused(refused))
    }
}
