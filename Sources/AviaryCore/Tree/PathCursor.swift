import AviaryWire

/// Builds the paths of many nodes in turn. A sibling of the last node costs no allocation and no
/// walk to the root.
struct PathCursor {
    private var buffer = PathBuffer()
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
        if isNewParent {
            parent = next
            let above = next == .root || next == .none ? [] : tree.path(of: next).bytes
            let prefix = above + [UInt8(ascii: "/")]
            parentLength = above.count
            buffer.replace(from: 0, with: prefix.raw)
        }
        // Read only this field: doing more inside `read` would copy the whole node.
        let node = tree.nodes[id]
        buffer.replace(from: parentLength + 1, with: node.name)
        return isNewParent && next != .none
    }
}
