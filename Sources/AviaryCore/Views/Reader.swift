package import AviaryWire

/// A user who reads tree snapshots without the server's lock, subject to ACLs.
package struct Reader: Sendable {
    fileprivate let access: AccessControl
    fileprivate let identities: [Identity]

    package func mayRead(_ list: [ACL]) -> Bool { access.permits(list, .read, identities) }

    package func belongs(to audience: Audience) -> Bool {
        audience.acls?.allSatisfy(mayRead) ?? false
    }

    /// The ACL as `getACL` returns it to this reader: password hashes are masked unless the reader
    /// has the admin permission.
    package func masked(_ list: [ACL]) -> [ACL] { access.masked(list, for: identities) }

    /// Whether this reader could find a path by browsing: the reader may list every ancestor, and
    /// may read the node if it exists.
    func mayDiscover(_ path: Path, in tree: borrowing DataTree) -> Bool {
        let bytes = path.bytes
        for end in 0...bytes.count where end == bytes.count || bytes[end] == UInt8(ascii: "/") {
            guard let id = end == 0 ? .root : tree.find(bytes.raw.extracting(0..<end)) else {
                break
            }
            guard mayRead(tree.acl(of: id)) else { return false }
        }
        return true
    }

    func check(_ list: [ACL]) throws(ZooKeeperError) { try access.check(list, .read, identities) }
}

extension ServerCore {
    package func reader(with identities: [Identity]) -> Reader {
        Reader(access: database.access, identities: identities)
    }
}
