package import AviaryWire

extension TreeSnapshot {
    /// A depth-first, pre-order walk with siblings sorted bytewise by name, so that any two trees
    /// are walked in the same order.
    package var sorted: SortedWalk { SortedWalk(self) }

    /// The highest zxid that any node's stat shows.
    package var newestVisibleZxid: Zxid {
        var newest = Zxid.zero
        for number in 0..<nodes.end {
            let id = NodeID(UInt32(truncatingIfNeeded: number))
            let (stat, isVacant) = nodes.read(id) { ($0.stat, $0.parent == .none) }
            if isVacant && id != .root { continue }
            newest = max(newest, max(stat.czxid, max(stat.mzxid, stat.pzxid)))
        }
        return newest
    }

    package struct SortedWalk: Sendable {
        /// A node to visit, and the length of its parent's path.
        private struct Step: Sendable {
            let id: NodeID
            let parentLength: Int
        }

        private let nodes: NodeTable
        private let extendedTypes: Bool
        /// The stack of nodes still to visit.
        private var ahead = [Step(id: .root, parentLength: 0)]
        /// The path of the last visited node; empty for the root.
        package private(set) var path: [UInt8] = []

        fileprivate init(_ snapshot: TreeSnapshot) {
            nodes = snapshot.nodes
            extendedTypes = snapshot.extendedTypes
        }

        /// Advances to the next node and updates `path`; nil at the end.
        package mutating func next() -> TreeSnapshot.Node? {
            guard let step = ahead.popLast() else { return nil }
            path.removeLast(path.count - step.parentLength)
            if step.id != .root {
                nodes.appendName(of: step.id, to: &path)
            }
            addChildren(of: step.id)
            return TreeSnapshot.Node(nodes[step.id], extendedTypes: extendedTypes)
        }

        private mutating func addChildren(of id: NodeID) {
            var children: [Step] = []
            var child = nodes[id].firstChild
            while child != .none {
                children.append(Step(id: child, parentLength: path.count))
                child = nodes[child].nextSibling
            }
            let nodes = nodes
            children.sort { nodes[$1.id].name.precedes(nodes[$0.id].name) }
            ahead.append(contentsOf: children)
        }
    }
}

extension Path {
    /// Whether this path comes before another in a sorted walk: bytewise by component, with a node
    /// before its descendants.
    package func precedesInWalk(_ other: Path) -> Bool {
        // Names contain no NUL byte, so a slash can sort as NUL.
        func rank(_ byte: UInt8) -> UInt8 { byte == UInt8(ascii: "/") ? 0 : byte }
        for (left, right) in zip(bytes, other.bytes) where left != right {
            return rank(left) < rank(right)
        }
        return bytes.count < other.bytes.count
    }
}

extension RawSpan {
    /// Whether these bytes sort lexicographically before `other`.
    fileprivate func precedes(_ other: RawSpan) -> Bool {
        for offset in 0..<min(byteCount, other.byteCount) {
            let left = byte(at: offset)
            let right = other.byte(at: offset)
            if left != right { return left < right }
        }
        return byteCount < other.byteCount
    }
}
