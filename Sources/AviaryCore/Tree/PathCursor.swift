import AviaryWire

/// Builds the paths of many nodes in turn, without allocating for each. A sibling of the last node
/// costs no walk to the root.
struct PathCursor {
    private var buffer = PathBuffer()
    /// Reused by each walk to the root.
    private var ancestors: [NodeID] = []
    private static let slash = [UInt8(ascii: "/")]
    private(set) var parent = NodeID.none
    /// The length of the parent's path; 0 if the parent is the root.
    private(set) var parentLength = 0

    var path: RawSpan {
        @_lifetime(borrow self) get { unsafe _overrideLifetime(buffer.path, borrowing: self) }
    }

    /// - Returns: whether the node has a different parent from the previous node. The root has
    ///   none, and its path is "/".
    @discardableResult
    mutating func move(to id: NodeID, in tree: borrowing DataTree) -> Bool {
        let next = tree.nodes[id].parent
        let isNewParent = next != parent
        if isNewParent { move(below: next, in: tree) }
        // Read only this field: doing more inside `read` would copy the whole node.
        let node = tree.nodes[id]
        buffer.replace(from: parentLength + 1, with: node.name)
        return isNewParent && next != .none
    }

    private mutating func move(below next: NodeID, in tree: borrowing DataTree) {
        parent = next
        var above = next
        while above != .root && above != .none {
            ancestors.append(above)
            above = tree.nodes[above].parent
        }

        let slash = Self.slash
        parentLength = 0
        buffer.replace(from: 0, with: slash.raw)
        while let id = ancestors.popLast() {
            let node = tree.nodes[id]
            buffer.replace(from: parentLength + 1, with: node.name)
            parentLength += 1 + node.nameLength
            buffer.replace(from: parentLength, with: slash.raw)
        }
    }
}
