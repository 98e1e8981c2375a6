import AviaryWire

/// The clients that may see a change to a node: those who could list its ancestors and read it at
/// that moment.
package struct Audience: Sendable, Hashable {
    /// The ACLs that must all grant READ; nil if they are unknown, because the parent was deleted
    /// with the node.
    let acls: [ExaminedACL]?

    package static let everyone = Audience(acls: [])
}

extension DataTree {
    /// - Parameter acl: the ACL of the node itself, which may have been deleted.
    func audience(of path: Path, acl: ExaminedACL) -> Audience {
        var acls = [acl]
        let bytes = path.bytes
        for end in bytes.indices where bytes[end] == UInt8(ascii: "/") {
            guard let id = end == 0 ? .root : find(bytes.raw.extracting(0..<end)) else {
                return Audience(acls: nil)
            }
            if acls.last != examinedACL(of: id) { acls.append(examinedACL(of: id)) }
        }
        return Audience(acls: acls)
    }
}
