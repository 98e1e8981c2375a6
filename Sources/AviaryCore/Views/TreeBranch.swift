package import AviaryWire

/// A subtree in a snapshot, with everything needed to list it without the lock.
package struct TreeBranch: Sendable {
    package let tree: TreeSnapshot
    let root: NodeID
    package let path: Path
    package let reader: Reader

    /// The paths of all nodes below the branch's root, each before its parent.
    ///
    /// - Throws: `noAuth` if the reader may not list the children of some node.
    /// - Returns: nil if there are more than `limit`.
    package func paths(limit: Int) throws(ZooKeeperError) -> [Path]? {
        var found: [(path: Path, id: NodeID)] = [(path, root)]
        var next = 0
        while next < found.count {
            let (path, id) = found[next]
            next += 1
            let children = tree.childNames(of: id)
            if children.isEmpty { continue }
            try reader.check(tree.examinedACL(of: id))
            found += children.map { (path: path.child($0.name.bytes), id: $0.id) }
            if found.count > limit + 1 { return nil }
        }
        return found.dropFirst().reversed().map(\.path)
    }

    package enum Step {
        case descend
        case skipChildren
        case stop
    }

    /// Visits the top node and the readable nodes below it, parents first.
    ///
    /// - Returns: how many unreadable nodes it skipped, each with its subtree.
    package func walk(_ visit: (Path, TreeSnapshot.Node) -> Step) -> Int {
        var bytes = path == .root ? [] : path.bytes
        var id = root
        var unreadable = 0
        while true {
            var step = Step.skipChildren
            if reader.mayRead(tree.examinedACL(of: id)) {
                step = visit(bytes.isEmpty ? .root : Path(bytes), tree.node(id))
            } else {
                unreadable += 1
            }
            if step == .stop { return unreadable }
            var next = step == .descend ? tree.nodes[id].firstChild : .none
            while next == .none {
                if id == root { return unreadable }
                bytes.removeLast(tree.nodes[id].nameLength + 1)
                next = tree.nodes[id].nextSibling
                id = tree.nodes[id].parent
            }
            id = next
            tree.nodes.appendName(of: id, to: &bytes)
        }
    }
}
