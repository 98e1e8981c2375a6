package import AviaryCore
package import AviaryWire

/// A node that differs between two trees.
package enum TreeDifference: Hashable, Sendable {
    package enum Field: String, Hashable, Sendable, CaseIterable {
        case data
        case acl
        case czxid
        case mzxid
        case pzxid
        case ctime
        case mtime
        case version
        case cversion
        case aversion
        case owner
    }

    case onlyInFirst(Path)
    case onlyInSecond(Path)
    /// The node is in both trees; lists the persisted fields that differ.
    case changed(Path, [Field])

    /// Walks two trees side by side.
    ///
    /// - Parameters:
    ///   - top: limits the comparison to this subtree.
    ///   - body: called for each difference, in the order of a sorted walk.
    package static func forEach<Failure: Error>(
        between first: TreeSnapshot, and second: TreeSnapshot, below top: Path = .root,
        _ body: (TreeDifference) throws(Failure) -> Void
    ) throws(Failure) {
        try forEachNode(of: first, and: second, below: top) { path, one, other throws(Failure) in
            guard let one else { return try body(.onlyInSecond(path)) }
            guard let other else { return try body(.onlyInFirst(path)) }
            let fields = fields(one, first.acls, other, second.acls)
            if !fields.isEmpty { try body(.changed(path, fields)) }
        }
    }

    /// Visits each path with its node in both trees; nil where a tree has none.
    package static func forEachNode<Failure: Error>(
        of first: TreeSnapshot, and second: TreeSnapshot, below top: Path = .root,
        _ body: (Path, TreeSnapshot.Node?, TreeSnapshot.Node?) throws(Failure) -> Void
    ) throws(Failure) {
        var left = Side(first, top)
        var right = Side(second, top)
        while let path = earlier(left.path, right.path) {
            let one = left.path == path ? left.node : nil
            let other = right.path == path ? right.node : nil
            try body(path, one, other)
            if one != nil { left.advance() }
            if other != nil { right.advance() }
        }
    }

    private static func earlier(_ left: Path?, _ right: Path?) -> Path? {
        guard let left, let right else { return left ?? right }
        return right.precedesInWalk(left) ? right : left
    }

    private static func fields(
        _ one: TreeSnapshot.Node, _ acls: ACLTable, _ other: TreeSnapshot.Node,
        _ otherACLs: ACLTable
    ) -> [Field] {
        if one.stat == other.stat && one.data == other.data
            && acls[one.acl] == otherACLs[other.acl]
        {
            return []
        }
        return Field.allCases.filter { field in
            switch field {
            case .data: one.data != other.data
            case .acl: acls[one.acl] != otherACLs[other.acl]
            case .czxid: one.stat.czxid != other.stat.czxid
            case .mzxid: one.stat.mzxid != other.stat.mzxid
            case .pzxid: one.stat.pzxid != other.stat.pzxid
            case .ctime: one.stat.ctime != other.stat.ctime
            case .mtime: one.stat.mtime != other.stat.mtime
            case .version: one.stat.version != other.stat.version
            case .cversion: one.stat.cversion != other.stat.cversion
            case .aversion: one.stat.aversion != other.stat.aversion
            case .owner: one.stat.owner != other.stat.owner
            }
        }
    }

    /// One tree's position in the walk.
    private struct Side {
        private var walk: TreeSnapshot.SortedWalk
        private let top: Path
        private(set) var node: TreeSnapshot.Node?
        /// The current node's path; nil at the end of the walk.
        private(set) var path: Path?

        init(_ snapshot: TreeSnapshot, _ top: Path) {
            walk = snapshot.sorted
            self.top = top
            advance()
        }

        mutating func advance() {
            repeat {
                node = walk.next()
                path = node == nil ? nil : walk.path.isEmpty ? .root : Path(walk.path)
            } while path.map { !$0.isWithin(top) } ?? false
        }
    }
}
