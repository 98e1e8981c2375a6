package import AviaryWire

/// Lets an identity follow every change in a subtree, whatever its ACLs say.
package struct FeedGrant: Hashable, Sendable {
    private let identity: Identity
    private let path: Path

    package init(_ identity: Identity, _ path: Path) {
        self.identity = identity
        self.path = path
    }

    /// Whether a caller is an administrator, or has a grant that covers the path. The nodes' ACLs cannot
    /// decide: the log has none for a `setData`, and today's ACL would reveal earlier values.
    package static func permits(
        _ identities: [Identity], toFollow path: Path, _ grants: [FeedGrant],
        in core: borrowing ServerCore
    ) -> Bool {
        guard core.missingSchemes(of: identities).isEmpty else { return false }
        if core.isAdministrator(identities) { return true }
        let access = core.database.access
        return grants.contains { path.isWithin($0.path) && access.matches($0.identity, identities) }
    }
}
