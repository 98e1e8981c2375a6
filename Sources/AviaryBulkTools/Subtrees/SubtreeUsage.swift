package import AviaryWire

/// The size of a subtree, including its root.
package struct SubtreeUsage {
    package let path: Path
    package private(set) var nodes = 0
    package private(set) var bytes: Int64 = 0

    /// The usage of each node down to `depth`, largest first, followed by the total.
    package static func of(
        _ nodes: [TreeWalk.Node], below top: Path, depth: Int
    ) -> [SubtreeUsage] {
        let topDepth = top.depth
        var total = SubtreeUsage(path: top)
        var open: [SubtreeUsage] = []
        var closed: [SubtreeUsage] = []
        for (path, stat) in nodes {
            while let last = open.last, !path.isWithin(last.path) {
                closed.append(last)
                open.removeLast()
            }
            if path != top && path.depth - topDepth <= depth {
                open.append(SubtreeUsage(path: path))
            }
            for index in open.indices { open[index].add(stat) }
            total.add(stat)
        }
        closed += open
        return closed.sorted { ($0.bytes, $0.nodes, $1.path) > ($1.bytes, $1.nodes, $0.path) }
            + [total]
    }

    private mutating func add(_ stat: Stat) {
        nodes += 1
        bytes += Int64(stat.dataLength)
    }
}
