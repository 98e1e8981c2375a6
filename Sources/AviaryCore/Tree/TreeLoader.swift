package import AviaryWire

/// Fills an empty tree with the nodes of a snapshot.
///
/// Aviary and Apache both write nodes depth first, so a node's parent is the previous node or one
/// of its ancestors, and needs no look-up. Each parent is updated once, and the index is built at
/// the end. If a node breaks this order, the loader falls back to `DataTree.load` for that node and
/// all later nodes.
package struct TreeLoader: Sendable {
    /// The reason that the loaded nodes do not form a tree. The tree is then unusable.
    package enum Flaw: Hashable, Sendable {
        case missingParent
        case duplicate
    }

    private struct Ancestor: Sendable {
        let id: NodeID
        let pathLength: Int
        var firstChild = NodeID.none
        var lastChild = NodeID.none
        var numChildren: Int32 = 0
        /// Snapshots of Apache and of earlier releases have children in other orders.
        var isSorted = true
    }

    private let refusesDuplicates: Bool
    /// The chain of nodes from the root down to the previously added node.
    private var ancestors: [Ancestor] = []
    private var previous = PathBuffer()
    /// The hashes of all paths but the root's, in the order of the nodes' ids.
    private var hashes: [UInt32] = []
    /// The last ACL that was interned. Consecutive nodes usually share an ACL, so this avoids
    /// hashing it again.
    private var previousACL = (list: ACL.openToAll, id: ACLTable.ID.openToAll)
    private var isIndexed = false

    /// - Parameter refusesDuplicates: if false, a repeated path becomes a second node, and the
    ///   first one gets the children of both.
    package init(refusesDuplicates: Bool) {
        self.refusesDuplicates = refusesDuplicates
    }

    /// Adds a node. The tree must not be used until `finish` is called; some duplicates are
    /// detected only then.
    ///
    /// - Parameter path: empty for the root, which comes first and only once.
    package mutating func add(
        path: RawSpan, data: RawSpan?, acl: [ACL], stat: StatPersisted, to tree: inout DataTree
    ) -> Flaw? {
        if !isIndexed, climb(toParentOf: path, in: &tree) {
            append(path: path, data: data, acl: use(acl, in: &tree), stat: stat, to: &tree)
            return nil
        }
        if let flaw = finish(&tree) { return flaw }
        if refusesDuplicates, tree.find(path) != nil { return .duplicate }
        let isLoaded = tree.load(
            path: [UInt8](copying: path), data: [UInt8](copying: data), acl: acl, stat: stat)
        return isLoaded ? nil : .missingParent
    }

    /// Completes the tree. O(nodes).
    package mutating func finish(_ tree: inout DataTree) -> Flaw? {
        if isIndexed { return nil }
        isIndexed = true
        while !ancestors.isEmpty { leaveAncestor(in: &tree) }
        if let index = Self.index(of: tree.nodes, exchange(&hashes, with: [])) {
            tree.index = index
        } else if refusesDuplicates {
            return .duplicate
        } else {
            tree = Self.reloaded(tree)
        }
        return nil
    }

    /// - Returns: whether the last ancestor is now the node's parent, or the node is the root.
    private mutating func climb(toParentOf path: RawSpan, in tree: inout DataTree) -> Bool {
        guard let length = path.parentLength else { return path.isEmpty }
        while let last = ancestors.last, last.pathLength > length { leaveAncestor(in: &tree) }
        guard ancestors.last?.pathLength == length else { return false }
        return previous.path.extracting(first: length).isEqual(to: path.extracting(first: length))
    }

    private mutating func append(
        path: RawSpan, data: RawSpan?, acl: ACLTable.ID, stat: StatPersisted,
        to tree: inout DataTree
    ) {
        let parent = ancestors.last ?? Ancestor(id: .none, pathLength: 0)
        let id = tree.storeNode(
            path: path, parent: parent.id, parentLength: parent.pathLength, after: parent.lastChild,
            data: data, acl: acl, stat: stat,
            content: NodeDigest.content(path: path, data: data))
        if id != .root {
            hashes.append(tree.hasher.hash(path))
            precondition(Int(id.rawValue) == hashes.count, "the tree was empty")
            let isFirst = parent.numChildren == 0
            ancestors[ancestors.count - 1] = Ancestor(
                id: parent.id, pathLength: parent.pathLength,
                firstChild: isFirst ? id : parent.firstChild, lastChild: id,
                numChildren: parent.numChildren + 1,
                isSorted: isFirst
                    || parent.isSorted && tree.nodes.isOrdered(id, after: parent.lastChild))
        }
        previous.replace(
            from: parent.pathLength, with: path.extracting(droppingFirst: parent.pathLength))
        ancestors.append(Ancestor(id: id, pathLength: path.byteCount))
    }

    private mutating func leaveAncestor(in tree: inout DataTree) {
        let node = ancestors.removeLast()
        if node.numChildren == 0 { return }
        // Nodes are loaded depth first, so every node added after this one is its descendant.
        let descendants = Int32(tree.nodeCount - Int(node.id.rawValue) - 1)
        tree.nodes[extras: node.id].setChildren(
            first: node.firstChild, count: node.numChildren, descendants: descendants)
        tree.nodes[record: node.firstChild].previousSibling = node.lastChild
        if !node.isSorted { tree.nodes.sortChildren(of: node.id, from: Zxid(.min)) }
        tree.parentPaths.offer(
            previous.path.extracting(first: node.pathLength), of: node.id,
            numChildren: node.numChildren)
    }

    private mutating func use(_ acl: [ACL], in tree: inout DataTree) -> ACLTable.ID {
        if acl == previousACL.list {
            tree.acls.useAgain(previousACL.id)
        } else {
            let examined = tree.examine(acl)
            previousACL = (list: acl, id: tree.acls.use(examined))
        }
        return previousACL.id
    }

    /// Builds the path index; nil if two nodes have the same path.
    private static func index(of nodes: NodeTable, _ hashes: [UInt32]) -> HashIndex? {
        HashIndex(hashes: hashes, firstID: 1) { first, second in
            let (first, second) = (NodeID(first), NodeID(second))
            let (one, other) = (nodes[first], nodes[second])
            return one.name.isEqual(to: other.name)
                && nodes.path(of: first) == nodes.path(of: second)
        }
    }

    /// Rebuilds a tree that has duplicate paths, looking up each node's parent by path.
    private static func reloaded(_ tree: borrowing DataTree) -> DataTree {
        var result = DataTree(
            emptyWithHashSeed: tree.hasher.seed, extendedTypes: tree.extendedTypes)
        result.sessions = tree.sessions
        for number in 0..<tree.nodeCount {
            let id = NodeID(UInt32(number))
            result.load(
                path: id == .root ? [] : tree.path(of: id).bytes, data: tree.data(of: id),
                acl: tree.acl(of: id), stat: tree.persistedStat(of: id))
        }
        return result
    }
}
