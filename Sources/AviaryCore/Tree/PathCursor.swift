import AviaryWire

/// The paths of many nodes, one after the other. A sibling of the last node costs no allocation and no walk to the root.
struct PathCursor {
    private(set) var bytes: [UInt8] = []
    private(set) var parent = NodeID.none
    /// 0 for the root.
    private(set) var parentLength = 0

    /// - Returns: whether the node has another parent than the last. The root has none, and its path is "/".
    @discardableResult
    mutating func move(to id: NodeID, in tree: borrowing DataTree) -> Bool {
        let next = tree.nodes.read(id) { $0.parent }
        let isNewParent = next != parent
        if isNewParent {
            parent = next
            bytes = next == .root || next == .none ? [] : tree.path(of: next).bytes
            parentLength = bytes.count
        } else {
            bytes.removeLast(bytes.count - parentLength)
        }
        tree.nodes.appendName(of: id, to: &bytes)
        return isNewParent && next != .none
    }
}
