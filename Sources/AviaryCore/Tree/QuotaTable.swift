import AviaryWire

/// The paths that have a quota, that is a `zookeeper_limits` node below `/zookeeper/quota`.
struct QuotaTable: Sendable {
    static let limitsName = [UInt8]("zookeeper_limits".utf8)
    static let statsName = [UInt8]("zookeeper_stats".utf8)

    private var roots: Set<Path> = []

    var isEmpty: Bool { roots.isEmpty }

    /// The quota roots, sorted.
    var sorted: [Path] { roots.sorted() }

    mutating func add(_ root: Path) { roots.insert(root) }
    mutating func remove(_ root: Path) { roots.remove(root) }

    /// The deepest quota root at or above a path.
    func root(of path: Path) -> Path? {
        if roots.isEmpty { return nil }
        var candidate: Path? = path
        while let path = candidate, path != .root {
            if roots.contains(path) { return path }
            candidate = path.parent
        }
        return nil
    }

    /// The quota root that a node under `/zookeeper/quota` refers to, if the node has the given
    /// name.
    static func root(named name: [UInt8], at path: Path) -> Path? {
        let prefix = ReservedPath.quota.bytes
        let count = path.bytes.count
        guard path.bytes.starts(with: prefix), count > prefix.count + name.count + 1,
            path.bytes.suffix(name.count + 1) == [UInt8(ascii: "/")] + name
        else { return nil }
        return Path(Array(path.bytes[prefix.count..<count - name.count - 1]))
    }

    static func statsPath(of root: Path) -> Path {
        Path(ReservedPath.quota.bytes + root.bytes).child(statsName)
    }

    static func limitsPath(of root: Path) -> Path {
        Path(ReservedPath.quota.bytes + root.bytes).child(limitsName)
    }
}

// MARK: - Usage accounting

extension DataTree {
    /// Accounts for a created node.
    mutating func countQuota(ofCreated path: RawSpan, bytes: Int) {
        if Self.isQuotaNode(path) {
            noteQuotaNode(created: Path([UInt8](copying: path)))
        } else {
            countQuota(at: path, nodes: 1, bytes: bytes)
        }
    }

    /// Accounts for a deleted node.
    mutating func countQuota(ofDeleted path: RawSpan, bytes: Int) {
        if Self.isQuotaNode(path) {
            noteQuotaNode(deleted: Path([UInt8](copying: path)))
        } else {
            countQuota(at: path, nodes: -1, bytes: -bytes)
        }
    }

    /// Whether a path is below `/zookeeper/quota`.
    private static func isQuotaNode(_ path: RawSpan) -> Bool {
        guard ReservedPath.mayCover(path) else { return false }
        let prefix = ReservedPath.quota.bytes
        return path.byteCount > prefix.count
            && path.extracting(first: prefix.count).isEqual(to: prefix.raw)
    }

    /// Accounts for a node that was created, deleted or resized.
    mutating func countQuota(at path: RawSpan, nodes countChange: Int64, bytes bytesChange: Int) {
        if quotas.isEmpty { return }
        let path = Path([UInt8](copying: path))
        if ReservedPath.covers(path) { return }
        guard let root = quotas.root(of: path),
            let id = find(QuotaTable.statsPath(of: root)),
            var usage = QuotaText(data(of: id) ?? [])
        else { return }
        // A client may have written any number to the stats node, so the addition may overflow.
        usage.count &+= countChange
        usage.bytes &+= Int64(bytesChange)
        setQuotaUsage(usage, of: id)
    }

    /// A created quota node starts the counting.
    private mutating func noteQuotaNode(created path: Path) {
        if let root = QuotaTable.root(named: QuotaTable.limitsName, at: path) { quotas.add(root) }
        if QuotaTable.root(named: QuotaTable.statsName, at: path) != nil {
            recountQuota(statsPath: path)
        }
    }

    private mutating func noteQuotaNode(deleted path: Path) {
        if let root = QuotaTable.root(named: QuotaTable.limitsName, at: path) {
            quotas.remove(root)
        }
    }

    /// Finds the quotas of a loaded tree, and recomputes their usage.
    package mutating func recountQuotas() {
        guard let top = find(ReservedPath.quota) else { return }
        var found: [NodeID] = []
        forEachDescendant(of: top) { found.append($0) }
        for id in found { noteQuotaNode(created: path(of: id)) }
    }

    private mutating func recountQuota(statsPath: Path) {
        guard let root = QuotaTable.root(named: QuotaTable.statsName, at: statsPath),
            let statsID = find(statsPath)
        else { return }
        var usage = QuotaText(count: 0, bytes: 0)
        if let id = find(root) {
            usage = QuotaText(count: 1, bytes: Int64(nodes[id].dataLength))
            forEachDescendant(of: id) { descendant in
                usage.count += 1
                usage.bytes += Int64(nodes[descendant].dataLength)
            }
        }
        setQuotaUsage(usage, of: statsID)
    }

    /// Changes only the node's data. The version and time stay the same, no watch fires, and the
    /// digest does not cover the node.
    private mutating func setQuotaUsage(_ usage: QuotaText, of id: NodeID) {
        approximateDataSize -= nodes[id].dataLength
        nodes[id].setData(usage.usage.raw)
        approximateDataSize += nodes[id].dataLength
    }
}
