package import AviaryWire

/// The faults that the ACL of `/` can have. A server reports them, so that the doctor needs no login.
package struct RootAccess: Sendable, Hashable {
    /// Whether any client may change the ACL, or delete the root's children.
    package let isOpen: Bool
    /// Whether only a superuser may change the ACL.
    package let isLocked: Bool

    package init(isOpen: Bool, isLocked: Bool) {
        self.isOpen = isOpen
        self.isLocked = isLocked
    }

    package init(_ acl: [ACL]) {
        isOpen = acl.contains {
            $0.identity.scheme == "world" && !$0.permissions.isDisjoint(with: [.admin, .delete])
        }
        isLocked = !acl.contains { $0.permissions.contains(.admin) }
    }
}
