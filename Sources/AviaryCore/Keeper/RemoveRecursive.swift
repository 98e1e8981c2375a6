import AviaryWire

/// The work that the recursive removals of one request have caused.
struct RemovalWork: Sendable {
    /// Bounds the time for which a multi of many removals holds the lock. The largest subtree that
    /// fits into the default `jute.maxbuffer` takes a quarter of this.
    private static let maximumSteps = 500_000

    /// The work done so far: about one step for each node visited.
    private(set) var steps = 0
    /// The encoded size of the deletes, including those that were rolled back.
    var byteCount = 0

    fileprivate mutating func spend(_ count: Int) throws(ZooKeeperError) {
        if steps + count > Self.maximumSteps { throw .notEmpty }
        steps += count
    }
}

/// The nodes that a removal has found so far.
private struct Subtree {
    /// The encoded size of a delete in a multi, excluding its path.
    static let deleteByteCount = 12

    let limit: Int
    var remainingBytes: Int
    var paths: [Path] = []
    /// The number of nodes known to be in the subtree: the top node, and the children of all nodes
    /// in `paths`.
    var expectedCount = 1

    mutating func add(_ path: Path, _ node: NodeState) throws(ZooKeeperError) {
        paths.append(path)
        expectedCount += Int(node.numChildren)
        remainingBytes -= Self.deleteByteCount + path.bytes.count
        if expectedCount > limit || remainingBytes < 0 { throw .notEmpty }
    }
}

extension WritePreparer {
    /// Writes a delete for each node, children first, and then a check that marks their end.
    ///
    /// - Parameter request: its `version` field carries the maximum number of nodes to delete, as
    ///   an unsigned number.
    /// - Throws: `notEmpty` above that limit, or if the transaction would exceed `jute.maxbuffer`.
    mutating func prepareRemoveRecursive(
        _ request: borrowing VersionRecord, for requester: Requester, in tree: borrowing DataTree,
        into entry: inout LogEntryWriter
    ) throws(ZooKeeperError) {
        let top = request.path
        guard top.isValidPath, let parentLength = top.parentLength,
            !ReservedPath.isUndeletable(top)
        else { throw .badArguments }
        if let parent = state(of: top.extracting(first: parentLength), in: tree) {
            try checkRemoval(of: top, by: parent, for: requester, in: tree)
        }
        var subtree = Subtree(
            limit: Int(UInt32(bitPattern: request.version)),
            remainingBytes: settings.maximumRemovalBytes - entry.byteCount - Self.checkByteCount)
        try collect(Path([UInt8](copying: top)), into: &subtree, for: requester, in: tree)
        let start = entry.byteCount
        // Sorting by descending path length puts children before their parents.
        for found in subtree.paths.sorted(by: { $0.bytes.count > $1.bytes.count }) {
            let bytes = found.bytes
            let path = bytes.raw
            guard let node = state(of: path, in: tree), let length = path.parentLength else {
                preconditionFailure("a node is collected once")
            }
            recordDelete(of: path, length, node, zxid: requester.zxid, in: tree)
            entry.write(.delete, byteCount: JuteFields.byteCount(of: path)) { $0.write(path) }
        }
        removalWork.byteCount += entry.byteCount - start
        entry.writeCheck(for: .removeRecursive)
    }

    private static let checkByteCount = 17
    private static let pathBytesPerStep = 64
    private static let recordsPerStep = 8

    /// - Parameter node: the node whose ACL decides, unless the path is that of the settings.
    private func checkRemoval(
        of path: RawSpan, by node: NodeState, for requester: Requester, in tree: borrowing DataTree
    ) throws(ZooKeeperError) {
        if ReservedPath.coversSettings(path) { return try checkAdministrator(requester) }
        try checkAccess(to: node, .delete, for: requester, in: tree)
    }

    /// Finds the nodes that the subtree will have after the outstanding changes.
    private mutating func collect(
        _ top: Path, into subtree: inout Subtree, for requester: Requester,
        in tree: borrowing DataTree
    ) throws(ZooKeeperError) {
        var unvisited: [(parent: Path, id: NodeID)] = []
        var next: Path? = top
        while let path = next {
            try removalWork.spend(1 + path.bytes.count / Self.pathBytesPerStep)
            if let node = state(of: path.bytes.raw, in: tree) {
                try checkRemoval(of: path.bytes.raw, by: node, for: requester, in: tree)
                try subtree.add(path, node)
                if node.numChildren > 0, let id = tree.find(path) {
                    try removalWork.spend(Int(tree.stat(of: id).numChildren))
                    for child in tree.children(of: id) { unvisited.append((path, child)) }
                }
            }
            next = nil
            if let (parent, id) = unvisited.popLast() { next = parent.child(tree.name(of: id)) }
        }
        if subtree.paths.isEmpty || subtree.paths.count == subtree.expectedCount { return }
        // The remaining nodes were created by outstanding writes, and are not in the tree yet.
        try removalWork.spend(outstanding.recordCount / Self.recordsPerStep)
        for (path, node) in outstanding.nodes(below: top) where tree.find(path) == nil {
            try checkRemoval(of: path.bytes.raw, by: node, for: requester, in: tree)
            try subtree.add(path, node)
        }
    }
}

extension ServerSettings {
    /// The transaction size that the deletes of a recursive removal must not exceed.
    fileprivate var maximumRemovalBytes: Int { min(maximumFrameLength, maximumTransactionBytes) }
}

extension DataTree {
    private static let typicalNameBytes = 32

    /// Estimates, from the applied tree, the bytes of deletes that a write's recursive removals
    /// will produce. These bytes count against the write window, since a small request can become a
    /// large transaction.
    func expectedRemovalBytes(_ body: borrowing WriteBody, _ settings: ServerSettings) -> Int {
        guard body.usesExtensions,
            let operations = try? OperationOutline.all(in: body.code, body.reader)
        else { return 0 }
        var byteCount = 0
        for operation in operations where operation.code == .removeRecursive {
            var reader = JuteReader(body.reader.span(operation.body))
            guard let request = try? VersionRecord(from: &reader), let id = find(request.path)
            else { continue }
            let limit = Int(UInt32(bitPattern: request.version))
            let each = Subtree.deleteByteCount + request.path.byteCount + Self.typicalNameBytes
            byteCount += min(limit, 1 + descendantCount(of: id)) * each
        }
        return min(byteCount, settings.maximumRemovalBytes)
    }
}
