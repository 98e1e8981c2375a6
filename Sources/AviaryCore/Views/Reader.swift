package import AviaryWire

/// A user who reads tree snapshots without the server's lock, subject to ACLs.
package struct Reader: Sendable {
    fileprivate let access: AccessControl
    fileprivate let identities: [Identity]

    package func mayRead(_ acl: ExaminedACL) -> Bool { access.permits(acl, .read, identities) }

    package func belongs(to audience: Audience) -> Bool {
        audience.acls?.allSatisfy(mayRead) ?? false
    }

    /// The ACL as `getACL` returns it to this reader: password hashes are masked unless the reader
    /// has the admin permission.
    package func masked(_ acl: ExaminedACL) -> [ACL] { access.masked(acl, for: identities) }

    /// Whether this reader could find a path by browsing: the reader may list every ancestor, and
    /// may read the node if it exists.
    func mayDiscover(_ path: Path, in tree: borrowing DataTree) -> Bool {
        let bytes = path.bytes
        for end in 0...bytes.count where end == bytes.count || bytes[end] == UInt8(ascii: "/") {
            guard let id = end == 0 ? .root : tree.find(bytes.raw.extracting(0..<end)) else {
                break
            }
            guard mayRead(tree.examinedACL(of: id)) else { return false }
        }
        return true
    }

    /// The longest prefix of a path that this reader may be shown; at least the root. It ends at the
    /// first missing node, whose ACL may have hidden its children before it was deleted.
    package func discoverablePrefix(of path: [UInt8], in tree: borrowing DataTree) -> ArraySlice<
        UInt8
    > {
        var shown = 1
        for end in 0...path.count where end == path.count || path[end] == UInt8(ascii: "/") {
            guard let id = end == 0 ? .root : tree.find(path.raw.extracting(0..<end)) else {
                return path[..<end]
            }
            guard mayRead(tree.examinedACL(of: id)) else { break }
            shown = max(1, end)
        }
        return path.prefix(shown)
    }

    func check(_ acl: ExaminedACL) throws(ZooKeeperError) {
        try access.check(acl, .read, identities)
    }
}

extension ServerCore {
    package func reader(with identities: [Identity]) -> Reader {
        Reader(access: database.access, identities: identities)
    }
}
