package import AviaryWire

/// A user who reads tree snapshots without the server's lock, subject to ACLs.
package struct Reader: Sendable {
    fileprivate let access: AccessControl
    fileprivate let identities: [Identity]

    package func mayRead(_ list: [ACL]) -> Bool { access.permits(list, .read, identities) }

    package func belongs(to audience: Audience) -> Bool {
        audience.acls?.allSatisfy(mayRead) ?? false
    }

    /// The list as `getACL` shows it to this reader, who may not see password hashes.
    package func masked(_ list: [ACL]) -> [ACL] { access.masked(list, for: identities) }

    func check(_ list: [ACL]) throws(ZooKeeperError) { try access.check(list, .read, identities) }
}

extension ServerCore {
    package func reader(with identities: [Identity]) -> Reader {
        Reader(access: preparer.access, identities: identities)
    }
}
