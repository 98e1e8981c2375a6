import AviaryBulkTools
import AviaryClient
import AviaryText

/// The expanded part of a tree. Only visible nodes are kept.
struct OpenTree {
    /// The number of children shown at first, and added by each call of `extend`.
    static let pageCount = 100

    struct Node {
        /// The node's stat; nil if the node is not readable.
        var stat: Stat?
        /// The first children by name; empty if they have not been read or the node is closed.
        var children: [String] = []
        /// The number of children not in ``children``.
        var hiddenCount = 0

        var childCount: Int { Int(stat?.numChildren ?? 0) }
    }

    struct Line {
        enum Content {
            case node(Node, isOpen: Bool)
            /// The number of children that are not shown.
            case more(Int)
        }

        /// The node's path; for `more`, the parent's path.
        let path: Path
        /// The depth below the top.
        let level: Int
        let content: Content
    }

    let top: Path
    private(set) var nodes: [Path: Node] = [:]
    /// The open nodes, which need not exist, and how many of their children are shown.
    private var limits: [Path: Int] = [:]

    init(_ top: Path) {
        self.top = top
    }

    // MARK: Opening and closing

    func isOpen(_ path: Path) -> Bool { limits[path] != nil }

    mutating func open(_ path: Path) {
        if !isOpen(path) { limits[path] = Self.pageCount }
    }

    /// Opens a node and all its ancestors up to the top.
    mutating func reveal(_ path: Path) {
        var next: Path? = path
        while let path = next, path.isWithin(top) {
            open(path)
            next = path == top ? nil : path.parent
        }
    }

    /// Closes a node. Its open descendants reappear when it is reopened.
    mutating func close(_ path: Path) {
        limits[path] = nil
        setChildren(path, [])
    }

    /// Shows more of a node's children.
    mutating func extend(_ path: Path) {
        if let limit = limits[path] { limits[path] = limit + Self.pageCount }
    }

    // MARK: Storing read results

    /// - Parameter stat: nil if the node is not readable.
    mutating func setNode(_ path: Path, _ stat: Stat?) {
        // The node's parent may have been closed since the request was sent.
        if isListed(path) { nodes[path, default: Node()].stat = stat }
    }

    /// Removes a node and its descendants.
    mutating func removeNode(_ path: Path) {
        var gone = [path]
        while let path = gone.popLast() {
            gone += (nodes.removeValue(forKey: path)?.children ?? []).map { path / $0 }
        }
    }

    /// - Parameter names: all of the node's children.
    /// - Returns: the newly visible children, which must be read.
    @discardableResult
    mutating func setChildren(_ path: Path, _ names: [String]) -> [Path] {
        guard let old = nodes[path]?.children else { return [] }
        var shown = Self.first(limits[path] ?? 0, of: names)
        if isOpen(path) {
            // Also show open children that are beyond the limit.
            let open = limits.keys.filter { $0 != .root && $0.parent == path }.map(\.lastComponent)
            shown += Set(open).subtracting(shown).intersection(names).sorted(by: TreeWalk.isOrdered)
        }
        nodes[path]?.children = shown
        nodes[path]?.hiddenCount = names.count - shown.count
        for name in Set(old).subtracting(shown) { removeNode(path / name) }
        return shown.map { path / $0 }.filter { nodes[$0] == nil }
    }

    private func isListed(_ path: Path) -> Bool {
        guard path != top, let parent = path.parent else { return path == top }
        let name = path.lastComponent
        let siblings = nodes[parent]?.children ?? []
        let index = siblings.partitioningIndex { !TreeWalk.isOrdered($0, name) }
        return index < siblings.count && siblings[index] == name
    }

    /// Equivalent to sorting and taking a prefix, but faster for long lists.
    private static func first(_ count: Int, of names: [String]) -> [String] {
        var first: [String] = []
        for name in names {
            if first.count == count {
                guard let last = first.last, TreeWalk.isOrdered(name, last) else { continue }
                first.removeLast()
            }
            let index = first.partitioningIndex { TreeWalk.isOrdered(name, $0) }
            first.insert(name, at: index)
        }
        return first
    }

    // MARK: Lines

    /// The visible lines, from top to bottom.
    var lines: [Line] {
        var lines: [Line] = []
        var rest = [line(top, level: 0)].compactMap(\.self)
        while let next = rest.popLast() {
            lines.append(next)
            guard case .node(let node, _) = next.content else { continue }
            let level = next.level + 1
            if node.hiddenCount > 0 {
                rest.append(Line(path: next.path, level: level, content: .more(node.hiddenCount)))
            }
            rest += node.children.reversed().compactMap { line(next.path / $0, level: level) }
        }
        return lines
    }

    /// The display line of a node; nil if the node was deleted after its parent was listed.
    private func line(_ path: Path, level: Int) -> Line? {
        nodes[path].map {
            Line(path: path, level: level, content: .node($0, isOpen: isOpen(path)))
        }
    }
}

extension OpenTree.Line {
    /// The disclosure triangle before the name.
    var marker: String {
        switch content {
        case .more: "  "
        case .node(let node, _) where node.childCount == 0: "  "
        case .node(_, isOpen: true): "▾ "
        case .node(_, isOpen: false): "▸ "
        }
    }

    /// - Parameter top: the top node, which is shown with its full path.
    func name(below top: Path) -> String {
        switch content {
        case .more(let count): "… \(count) more"
        case .node:
            path == top ? path.shown : Path.shown(Array(path.lastComponent.utf8))
        }
    }

    var isUnreadable: Bool {
        if case .node(let node, _) = content { node.stat == nil } else { false }
    }

    /// The annotations shown after a node's name.
    var details: [String] {
        guard case .node(let node, let isOpen) = content else { return [] }
        guard let stat = node.stat else { return ["may not be read"] }
        var details: [String] = []
        if stat.dataLength > 0 { details.append(Words.count(Int(stat.dataLength), "byte")) }
        if !isOpen && node.childCount > 0 {
            details.append(node.childCount == 1 ? "1 child" : "\(node.childCount) children")
        }
        if stat.isEphemeral { details.append("ephemeral") }
        return details
    }

    var indent: String { String(repeating: "  ", count: level) }
}
