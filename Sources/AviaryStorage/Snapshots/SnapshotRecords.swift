import AviaryCore
import AviaryWire

/// A record that precedes the nodes, the same in a file and in the stream to a learner.
///
/// Source: SerializeUtils.deserializeSnapshot and DataTree.deserialize, ZooKeeper 3.9.5.
enum SnapshotRecord {
    case session(SessionID, timeoutMilliseconds: Int32)
    case list(key: Int64, [ACL])

    static func session(from reader: inout JuteReader) throws(WireError) -> SnapshotRecord {
        let id = SessionID(try reader.readLong())
        return .session(id, timeoutMilliseconds: try reader.readInt())
    }

    static func list(from reader: inout JuteReader) throws(WireError) -> SnapshotRecord {
        let key = try reader.readLong()
        return .list(key: key, try ACL.readList(from: &reader) ?? [])
    }
}

/// A node as a snapshot stores it. Path and data are ranges of the reader's bytes.
struct SnapshotNode {
    let path: Range<Int>
    let data: Range<Int>?
    let aclKey: Int64
    let stat: StatPersisted

    /// Returns nil for the path `/`, which marks the end of the nodes.
    init?(from reader: inout JuteReader) throws(WireError) {
        let path = try reader.readPresentRange()
        if reader.span(path).isRoot { return nil }
        self.path = path
        data = try reader.readRange()
        aclKey = try reader.readLong()
        stat = try StatPersisted(from: &reader)
    }

    /// The highest zxid in the stat.
    var newestZxid: Zxid { max(stat.czxid, max(stat.mzxid, stat.pzxid)) }
}

/// Loads a snapshot's records into a tree, checking the tree's preconditions.
struct SnapshotLoader: Sendable {
    /// ACLs by key, without the implicit open ACL.
    private var lists: [Int64: [ACL]] = [:]
    /// Nodes that name an access control list which the snapshot does not hold.
    private(set) var nodesWithoutList = 0
    private var hasRoot = false
    private var nodes: TreeLoader

    private static let openToAllKey: Int64 = -1
    /// The ACL for a node whose own ACL is missing. After a fuzzy snapshot, log replay sets the
    /// real ACL; otherwise only a superuser can access the node.
    private static let closedToAll = [ACL([], "world", "anyone")]

    init(refusesDuplicates: Bool) {
        nodes = TreeLoader(refusesDuplicates: refusesDuplicates)
    }

    mutating func load(_ record: SnapshotRecord, into tree: inout DataTree) {
        switch record {
        case .session(let id, let timeout): tree.load(session: id, timeoutMilliseconds: timeout)
        case .list(let key, let list): lists[key] = list
        }
    }

    /// - Returns: nil, or an error description, in which case the tree is unusable.
    mutating func load(
        _ node: SnapshotNode, from reader: borrowing JuteReader, into tree: inout DataTree
    ) -> String? {
        // The tree requires the root to come first, and only once.
        guard node.path.isEmpty != hasRoot else { return "has a misplaced root" }
        hasRoot = true
        let acl = list(node.aclKey)
        let flaw = nodes.add(
            path: reader.span(node.path), data: reader.span(node.data), acl: acl, stat: node.stat,
            to: &tree)
        return flaw?.words
    }

    /// Call after the last node.
    ///
    /// - Returns: nil, or an error description, in which case the tree is unusable.
    mutating func finish(_ tree: inout DataTree) -> String? {
        guard hasRoot else { return "has no root" }
        return nodes.finish(&tree)?.words
    }

    private mutating func list(_ key: Int64) -> [ACL] {
        if key == Self.openToAllKey { return ACL.openToAll }
        if let list = lists[key] { return list }
        nodesWithoutList += 1
        return Self.closedToAll
    }
}

extension TreeLoader.Flaw {
    fileprivate var words: String {
        switch self {
        case .missingParent: "has a node before its parent"
        case .duplicate: "has a node twice"
        }
    }
}
