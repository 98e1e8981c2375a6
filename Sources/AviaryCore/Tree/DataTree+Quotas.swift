import AviaryWire

/// Tracks quota usage, and keeps `QuotaTable` in sync with the nodes below `/zookeeper/quota`.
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
        if Self.isQuotaNode(path),
            let root = QuotaTable.root(
                named: QuotaTable.limitsName, at: Path([UInt8](copying: path)))
        {
            quotas.remove(root)
        } else {
            countQuota(at: path, nodes: -1, bytes: -bytes)
        }
    }

    /// Accounts for a node that was created, deleted or given new data.
    mutating func countQuota(at path: RawSpan, nodes countChange: Int64, bytes bytesChange: Int) {
        if quotas.isEmpty { return }
        if ReservedPath.covers(path) { return rereadQuota(ofNode: path) }
        guard let place = quotas.covering(path), var usage = quotas.numbers[place].usage else {
            return
        }
        if countChange == 0 && bytesChange == 0 && quotas.numbers[place].isPrinted { return }
        // A client may have written any number to the stats node, so the addition may overflow.
        usage.count &+= countChange
        usage.bytes &+= Int64(bytesChange)
        quotas.numbers[place].usage = usage
        quotas.numbers[place].isPrinted = true
        write(usage, to: quotas.numbers[place].statsNode)
    }

    /// Finds the quotas of a loaded tree, and recomputes their usage.
    package mutating func recountQuotas() {
        guard let top = find(ReservedPath.quota) else { return }
        var found: [NodeID] = []
        forEachDescendant(of: top) { found.append($0) }
        for id in found { noteQuotaNode(created: path(of: id)) }
    }

    /// Call after any change to a node that may hold a quota's limits or usage.
    mutating func rereadQuota(ofNode path: RawSpan) {
        if quotas.isEmpty { return }
        guard Self.isQuotaNode(path), let end = path.parentLength else { return }
        let start = ReservedPath.quota.bytes.count
        guard start < end, let place = quotas.find(path.extracting(start..<end)) else { return }
        let numbers = readQuota(of: quotas.roots[place].path)
        quotas.numbers[place] = numbers
    }

    /// Parses a quota's nodes.
    func readQuota(of root: Path) -> QuotaTable.Numbers {
        var numbers = QuotaTable.Numbers()
        if let id = find(QuotaTable.limitsPath(of: root)) {
            let limits = data(of: id).flatMap { QuotaText($0) }
            numbers.limits = limits.map { .valid($0) } ?? .malformed
        }
        if let id = find(QuotaTable.statsPath(of: root)) {
            let text = data(of: id) ?? []
            let stats = QuotaText(text)
            numbers.statsNode = id
            numbers.usage = stats.map { QuotaUsage(count: $0.count, bytes: $0.bytes) }
            numbers.isPrinted = stats?.usage == text
        }
        return numbers
    }

    /// Whether a path is below `/zookeeper/quota`.
    private static func isQuotaNode(_ path: RawSpan) -> Bool {
        guard ReservedPath.mayCover(path) else { return false }
        let prefix = ReservedPath.quota.bytes
        return path.byteCount > prefix.count
            && path.extracting(first: prefix.count).isEqual(to: prefix.raw)
    }

    /// Handles a new node below `/zookeeper/quota`: a limits node adds a quota, and a stats node is
    /// initialized with the current usage.
    private mutating func noteQuotaNode(created path: Path) {
        if let root = QuotaTable.root(named: QuotaTable.limitsName, at: path) { quotas.add(root) }
        if let root = QuotaTable.root(named: QuotaTable.statsName, at: path), let id = find(path) {
            write(countUsage(of: root), to: id)
        }
        rereadQuota(ofNode: path.bytes.raw)
    }

    private func countUsage(of root: Path) -> QuotaUsage {
        guard let id = find(root) else { return QuotaUsage(count: 0, bytes: 0) }
        var usage = QuotaUsage(count: 1, bytes: Int64(nodes[id].dataLength))
        forEachDescendant(of: id) { descendant in
            usage.count += 1
            usage.bytes += Int64(nodes[descendant].dataLength)
        }
        return usage
    }

    /// Changes only the node's data. The version and time stay the same, no watch fires, and the
    /// digest does not cover the node.
    private mutating func write(_ usage: QuotaUsage, to statsNode: NodeID) {
        usage.withText { text in
            let before = nodes[statsNode].dataLength
            approximateDataSize += text.byteCount - before
            nodes.setData(text, of: statsNode)
        }
    }
}
