import AviaryWire

/// The nodes whose ACL has an entry for `world`. Those outside the paths of `acl.inherit` count too,
/// because an application that arrives later is easily left out of that key.
package struct OpenNodes: Hashable, Sendable, Codable {
    private static let maximumTops = 10
    private static let maximumPathBytes = 256

    package private(set) var count = 0
    /// The paths of the first few that are not below another open node of the same owner.
    package private(set) var tops: [String] = []
    /// The number of such nodes that `tops` has no room for.
    package private(set) var omittedTopCount = 0
    /// The paths of the key that have no node, and so may be mistyped.
    package private(set) var missing: [String] = []

    /// O(nodes), so call it outside the lock.
    package init(in tree: TreeSnapshot, inheriting inheritance: ACLInheritance) {
        var top: [UInt8]?
        var unseen = inheritance.paths.filter { $0 != .root }
        tree.forEachACL { path, acl in
            if let index = unseen.firstIndex(where: { path.isWithin($0.bytes) }) {
                unseen.remove(at: index)
            }

            guard Self.isOpen(path, tree.acls[acl]) else { return }
            count += 1

            // Parents come before their children, so only the last top can be above this node.
            if let top, path.isWithin(top) { return }
            let bytes = path.isEmpty ? Path.root.bytes : [UInt8](copying: path)
            // These two span several owners, so the nodes below them are named separately.
            if !path.isEmpty, bytes != ReservedPath.zookeeper.bytes { top = bytes }
            if tops.count < Self.maximumTops {
                tops.append(String(decoding: bytes.prefix(Self.maximumPathBytes), as: UTF8.self))
            } else {
                omittedTopCount += 1
            }
        }
        missing = unseen.map(\.description)
    }

    private static func isOpen(_ path: RawSpan, _ acl: [ACL]) -> Bool {
        let granted = acl.worldPermissions
        return granted == .read ? !isReadByEveryClient(path) : !granted.isEmpty
    }

    /// Clients list the root, and find the members in `/zookeeper/config`.
    private static func isReadByEveryClient(_ path: RawSpan) -> Bool {
        let zookeeper = ReservedPath.zookeeper.bytes
        return path.isEmpty || path.isEqual(to: zookeeper.raw)
            || path.isWithin(ReservedPath.config.bytes)
    }
}
