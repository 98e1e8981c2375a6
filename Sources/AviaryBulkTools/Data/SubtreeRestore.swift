import AviaryClient
import AviaryCommandLine
import AviaryCore
import AviaryStorage
import AviaryText
import AviaryWire

/// Compares a recovered subtree with a live ensemble, and writes the difference as a client.
struct SubtreeRestore: Sendable {
    /// A class, like `Change`, because every pass over the nodes would otherwise copy them.
    final class Node: Sendable {
        let path: Path
        let data: [UInt8]?
        let acl: [ACL]
        let stat: StatPersisted

        fileprivate init(path: Path, data: [UInt8]?, acl: [ACL], stat: StatPersisted) {
            self.path = path
            self.data = data
            self.acl = acl
            self.stat = stat
        }

        var attributes: WriteDryRun.Attributes {
            let ttl = stat.owner.ttlMilliseconds.map { Duration.milliseconds($0) }
            let mode: CreateMode =
                ttl != nil ? .persistentWithTTL : stat.owner.isContainer ? .container : .persistent
            return .init(acl: acl, mode: mode, ttl: ttl)
        }
    }

    enum Action: String, Sendable {
        case create, overwrite
        /// The live node differs, and stays as it is.
        case keep

        var mark: String {
            switch self {
            case .create: "+"
            case .overwrite: "~"
            case .keep: "!"
            }
        }
    }

    final class Change: Sendable {
        let node: Node
        let action: Action
        /// The live node when it was compared; nil if there was none.
        fileprivate let live: Stat?
        /// The live node's ACL; empty if there was none.
        let liveACL: [ACL]
        /// The live node differs only in that it was created with another ACL than the default.
        let looksInherited: Bool
        fileprivate let hasSameData: Bool

        fileprivate init(
            node: Node, action: Action, live: Stat?, liveACL: [ACL] = [],
            looksInherited: Bool = false, hasSameData: Bool = false
        ) {
            self.node = node
            self.action = action
            self.live = live
            self.liveACL = liveACL
            self.looksInherited = looksInherited
            self.hasSameData = hasSameData
        }

        /// Nil unless the node exists, and will have a lower version than it had.
        var versionWarning: String? {
            guard let live, live.version &+ (action == .overwrite ? 1 : 0) < node.stat.version
            else { return nil }
            return
                "warning: \(node.path.shown) exists, and stays below its former version \(node.stat.version)"
        }
    }

    let zxid: Zxid
    private let subtree: Subtree
    private let overwrites: Bool
    /// The nodes, parents first. A subtree restored to its original path includes its ancestors,
    /// which may have been deleted too.
    private var nodes: [Node] = []

    /// - Parameter tree: as `Subtree.extract` returns it.
    init(_ subtree: Subtree, of tree: TreeSnapshot, overwrites: Bool) {
        self.subtree = subtree
        self.overwrites = overwrites
        zxid = tree.zxid
        var walk = tree.sorted
        while let node = walk.next() {
            let path = Path(walk.path)
            guard !walk.path.isEmpty, !ReservedPath.covers(path),
                path.isWithin(subtree.newPath) || subtree.newPath == subtree.path
            else { continue }
            nodes.append(
                Node(path: path, data: node.data, acl: tree.acls[node.acl], stat: node.stat))
        }
    }

    /// Why the subtree cannot be restored there; nil if it can.
    func obstacle(in zk: ZooKeeper) async throws(ClientError) -> String? {
        if zk.chroot != nil {
            return "paths in a backup are absolute; name the servers without a chroot, and use --as"
        }
        guard subtree.newPath != subtree.path, let parent = subtree.newPath.parent,
            try await zk.submit(.exists(parent)).value == nil
        else { return nil }
        return "\(parent.shown) does not exist; create it first, with the ACL that it should have"
    }

    /// The nodes that are missing or differ.
    ///
    /// - Parameter comparesAncestors: also returns the subtree's ancestors that differ, as kept.
    func plan(_ zk: ZooKeeper, comparesAncestors: Bool = false) async throws(ClientError)
        -> [Change]
    {
        try await zk.submit(.sync()).value

        // The ACLs come first, with the lengths that the window needs for the data. Below a missing node there is nothing to read.
        var acls = [Result<NodeACL, ClientError>?](repeating: nil, count: nodes.count)
        var missing: Path?
        try await zk.forEach(
            nodes.indices,
            request: { index -> Request<NodeACL>? in
                if let missing, nodes[index].path.isWithin(missing) { return nil }
                return .getACL(nodes[index].path)
            },
            receive: { index, outcome throws(ClientError) in
                guard case .failure(let error) = outcome, error.refusal != .noAuth else {
                    acls[index] = outcome
                    return
                }
                guard error.refusal == .noNode else { throw error }
                if let missing, nodes[index].path.isWithin(missing) { return }
                missing = nodes[index].path
            })

        var changes: [Change] = []
        var next = 0
        func addMissing(before end: Int) {
            for node in nodes[next..<end] {
                changes.append(Change(node: node, action: .create, live: nil))
            }
            next = end + 1
        }
        try await zk.forEach(
            nodes.indices,
            byteCount: { index in
                guard case .success(let node) = acls[index] else { return 0 }
                return Int(node.stat.dataLength)
            }, request: { acls[$0] == nil ? nil : Request.getData(nodes[$0].path) },
            receive: { index, outcome throws(ClientError) in
                if case .failure(let error) = outcome, error.refusal == .noNode { return }
                let live = try outcome.get()
                guard let acl = try acls[index]?.get() else { return }

                addMissing(before: index)
                let isAncestor = !nodes[index].path.isWithin(subtree.newPath)
                if isAncestor && !comparesAncestors { return }
                if let change = change(
                    to: nodes[index], from: live, acl, mayOverwrite: overwrites && !isAncestor)
                {
                    changes.append(change)
                }
            })
        addMissing(before: nodes.count)
        return changes
    }

    /// Gives each node that `ClosedNodes` protects its live ACL in place of the backup's, both in these
    /// changes and for later plans.
    ///
    /// - Returns: a note on each such node.
    mutating func keepClosedNodes(among changes: inout [Change], _ zk: ZooKeeper) async -> [String]
    {
        let isAtStake = { (change: Change) in
            change.live != nil && ClosedNodes.isAtStake(change.liveACL, replacedBy: change.node.acl)
        }
        guard changes.contains(where: isAtStake) else { return [] }
        let closed = await ClosedNodes(zk)

        var kept: [Path: Node] = [:]
        var notes: [String] = []
        changes = changes.map { change in
            let (old, acl) = (change.node, change.liveACL)
            guard isAtStake(change), closed.keepsACL(acl, of: old.path, insteadOf: old.acl) else {
                return change
            }
            notes.append(closed.note(on: old.path))
            let node = Node(path: old.path, data: old.data, acl: acl, stat: old.stat)
            kept[old.path] = node
            let action = change.hasSameData ? .keep : change.action
            return Change(node: node, action: action, live: change.live, liveACL: acl)
        }
        nodes = nodes.map { kept[$0.path] ?? $0 }
        return notes
    }

    /// Nil if the live node is the same.
    private func change(to node: Node, from live: NodeData, _ acl: NodeACL, mayOverwrite: Bool)
        -> Change?
    {
        let hasSameData = live.data == node.data ?? []
        if hasSameData, acl.acl == node.acl || Set(acl.acl) == Set(node.acl) { return nil }

        // Never overwrite an ephemeral node, because it belongs to a running client.
        let isEphemeral =
            NodeOwner(rawValue: live.stat.ephemeralOwner).session(extendedTypes: true) != nil

        // Each version must be that of what was compared.
        var stat = live.stat
        stat.aversion = acl.stat.aversion
        return Change(
            node: node, action: mayOverwrite && !isEphemeral ? .overwrite : .keep, live: stat,
            liveACL: acl.acl,
            looksInherited: hasSameData && node.acl == ACL.openToAll && stat.aversion == 0,
            hasSameData: hasSameData)
    }

    /// Plans how to advance the live sequence counters that will still be lower than the backup's
    /// after `changes` are applied.
    func planCounters(after changes: [Change], _ zk: ZooKeeper) async throws -> ChildCounters.Plan {
        var counters = ChildCounters()
        for node in nodes where node.path.isWithin(subtree.newPath) {
            counters.add(
                node.path, createdChildren: Int64(node.stat.cversion),
                isContainer: node.stat.owner.isContainer)
        }
        return try await counters.plan(
            afterCreating: changes.compactMap { $0.action == .create ? $0.node.path : nil }, zk)
    }

    /// - Throws: `WriteDryRun.Refusal` if the servers would refuse one of the changes.
    func checkByDryRun(_ changes: [Change], _ counters: ChildCounters.Plan?, _ zk: ZooKeeper)
        async throws -> WriteDryRun
    {
        var dryRun = WriteDryRun(creationCount: changes.count { $0.action == .create })
        for change in changes {
            let (node, byteCount) = (change.node, change.node.data?.count ?? 0)
            switch change.action {
            case .create: dryRun.create(node.path, node.attributes, dataByteCount: byteCount)
            case .overwrite: dryRun.overwrite(node.path, acl: node.acl, dataByteCount: byteCount)
            case .keep: break
            }
        }
        try await dryRun.run(counters: counters, zk)
        return dryRun
    }

    /// Applies the changes. If a client has changed a node since the plan was made, this fails
    /// instead of overwriting the node.
    func apply(
        _ changes: [Change], _ versions: DataVersions, _ counters: ChildCounters.Plan?,
        _ zk: ZooKeeper
    ) async throws {
        let writes = changes.lazy.filter { $0.action != .keep }.map { change in
            let node = change.node
            let kind: SubtreeWriter.Write.Kind =
                change.live == nil
                ? .create(node.attributes, version: versions.version(of: node))
                : .overwrite(
                    acl: node.acl == change.liveACL ? nil : node.acl, expected: change.live)
            return SubtreeWriter.Write(path: node.path, data: node.data, kind: kind)
        }
        let byteCount = writes.reduce(0) { $0 + $1.byteCount(dataBytes: $1.data?.count ?? 0, zk) }
        var writer = try await SubtreeWriter(zk, byteCount: byteCount)
        for write in writes { try await writer.add(write) }
        try await writer.finish()

        do throws(ChildCounters.Failure) {
            try await counters?.apply(zk)
        } catch {
            throw ToolExit.unusable(
                "the nodes were restored, but new sequential nodes below \(error.parent.shown) may "
                    + "collide with them: \(error.cause)")
        }
    }
}
