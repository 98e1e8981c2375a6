package import AviaryWire

/// A resumable walk over a subtree of a snapshot, which visits parents before their children.
package struct SubtreeWalk: Sendable {
    package let tree: TreeSnapshot
    private let top: NodeID
    /// The next node to visit; `none` at the end.
    private var id: NodeID
    /// The path of that node; empty for the root.
    private var path: [UInt8]

    /// The walk is empty if the node does not exist.
    ///
    /// - Parameter lease: registers the snapshot; see `TreeSnapshot.retaining`.
    package init(
        _ path: Path, in tree: borrowing DataTree, lease: (TreeSnapshot) -> TreeSnapshot = { $0 }
    ) {
        self.tree = lease(tree.snapshot)
        top = tree.find(path) ?? .none
        id = top
        self.path = path == .root ? [] : path.bytes
    }

    package mutating func next() -> (path: Path, node: TreeSnapshot.Node)? {
        if id == .none { return nil }
        defer { advance() }
        return (path.isEmpty ? .root : Path(path), tree.node(id))
    }

    private mutating func advance() {
        var next = tree.nodes[id].firstChild
        while next == .none, id != top {
            path.removeLast(tree.nodes[id].nameLength + 1)
            next = tree.nodes[id].nextSibling
            id = tree.nodes[id].parent
        }
        id = next
        if id != .none { tree.nodes.appendName(of: id, to: &path) }
    }
}
