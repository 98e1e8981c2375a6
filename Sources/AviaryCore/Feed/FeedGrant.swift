package import AviaryWire

/// Lets an identity follow every change in a subtree. The nodes' ACLs cannot decide that: the log has
/// none for a `setData`, and today's ACL would reveal earlier values.
package struct FeedGrant: Hashable, Sendable {
    package let name: String
    package let identity: Identity
    package let path: Path

    package init(name: String, _ identity: Identity, _ path: Path) {
        self.name = name
        self.identity = identity
        self.path = path
    }

    package func covers(_ subtree: Path, for identities: [Identity]) -> Bool {
        guard subtree.isWithin(path) else { return false }
        guard identity.scheme == "ip" else {
            return identity.scheme == "world" || identities.contains(identity)
        }
        return IPRange(identity.id)?.contains(anyOf: identities) == true
    }
}
