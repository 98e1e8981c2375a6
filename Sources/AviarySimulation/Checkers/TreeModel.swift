import AviaryCore
import AviaryWire
import NIOCore

/// A model of each node's state at every zxid, built from the committed transactions. It is
/// independent of `DataTree`.
struct TreeModel {
    /// A node's state, valid from `zxid` until the next version.
    struct Version {
        let zxid: Zxid
        /// The node's state; nil if the node does not exist.
        var node: Node?
    }

    struct Node: Hashable {
        var data: [UInt8]?
        var owner = SessionID.none
        var created: Zxid
        var version: Int32 = 0
        var acl = ACL.openToAll
    }

    /// The creation or deletion of a child.
    private struct ChildChange {
        let zxid: Zxid
        let name: [UInt8]
        let isThere: Bool
    }

    private var versions: [Path: [Version]] = [:]
    private var children: [Path: [ChildChange]] = [:]
    private var owned: [SessionID: [Path]] = [:]
    /// The last cxid of each live session.
    private var sessions: [SessionID: Int32] = [:]
    private var sequential: Set<Path> = []
    /// Whether local sessions are enabled. No transaction creates such a session.
    private let knowsLocalSessions: Bool
    /// The last cxid of each local session that has written.
    private var locals: [SessionID: Int32] = [:]
    /// Local sessions that were upgraded to global ones.
    private(set) var upgraded = 0
    /// All global sessions that were ever created.
    private var made: [SessionID: Creation] = [:]
    /// The number of nodes that committed transactions have created and not deleted.
    private(set) var count = 0
    private let reusesXids: Bool
    private let inheritsACLs: Bool
    /// The number of creates that got another ACL than they had asked for.
    private(set) var inheritedCount = 0
    /// Whether the clients are `SimulatedClient`s.
    let hasNumberedWrites: Bool

    init(_ knobs: Knobs) {
        knowsLocalSessions = knobs.localSessions
        reusesXids = knobs.reusesXids
        inheritsACLs = knobs.inheritsACLs
        hasNumberedWrites = !knobs.hasExternalClients
    }

    func isLive(_ session: SessionID) -> Bool { sessions[session] != nil }

    func ephemerals(of session: SessionID) -> [Path] { owned[session] ?? [] }

    /// The timeout is in microseconds.
    typealias Creation = (zxid: Zxid, timeout: Int64)

    func creation(of session: SessionID) -> Creation? { made[session] }

    // MARK: Reading

    /// The node as it was after a transaction.
    func node(_ path: Path, at zxid: Zxid) -> Node? {
        versions[path]?.last { $0.zxid <= zxid }?.node
    }

    /// In the order in which every member must list them.
    func children(of path: Path, at zxid: Zxid) -> [[UInt8]] {
        var creations: [ChildChange] = []
        for change in children[path] ?? [] where change.zxid <= zxid {
            if change.isThere {
                creations.append(change)
            } else if let index = creations.lastIndex(where: { $0.name == change.name }) {
                creations.remove(at: index)
            }
        }
        return creations.sorted {
            $0.zxid == $1.zxid ? $0.name.lexicographicallyPrecedes($1.name) : $0.zxid < $1.zxid
        }.map(\.name)
    }

    /// The first change of a node after a zxid.
    func firstChange(of path: Path, after zxid: Zxid) -> Zxid? {
        versions[path]?.first { $0.zxid > zxid }?.zxid
    }

    func firstChildChange(of path: Path, after zxid: Zxid) -> Zxid? {
        children[path]?.first { $0.zxid > zxid }?.zxid
    }

    // MARK: Applying

    typealias Objection = (Violation.Invariant, String)

    /// - Returns: the invariant that committing the transaction violates, if any, and why.
    mutating func apply(_ entry: LogEntry) -> Objection? {
        let header = entry.header
        if case .error = entry.txn { return nil }
        if header.type == .deleteContainer { return apply(entry.txn, header) }
        if case .setData(ReservedPath.zookeeper, _, _) = entry.txn { return nil }
        if case .createSession(let timeout) = entry.txn {
            if sessions[header.session] != nil {
                return (.writtenOnce, "session \(header.session) is made twice")
            }
            if made.updateValue((header.zxid, Int64(timeout) * 1000), forKey: header.session) != nil
            {
                return (.writtenOnce, "session \(header.session) is made again after its end")
            }
            if knowsLocalSessions { upgraded += 1 }
            sessions[header.session] = locals.removeValue(forKey: header.session) ?? 0
            return nil
        }
        let isLocal = knowsLocalSessions && made[header.session] == nil
        guard let last = sessions[header.session] ?? (isLocal ? locals[header.session] ?? 0 : nil)
        else {
            return (
                .ephemeralsLiveWithSession,
                "\(header.zxid) is of session \(header.session), which is not open"
            )
        }
        if case .closeSession = entry.txn {
            close(header.session, header.zxid)
            return nil
        }
        if header.cxid <= last, !reusesXids {
            return (
                .writtenOnce,
                "\(header.zxid) is request \(header.cxid) of session \(header.session), of which"
                    + " \(last) is committed already"
            )
        }
        if isLocal {
            locals[header.session] = header.cxid
        } else {
            sessions[header.session] = header.cxid
        }
        // `/zookeeper/config` is excluded from digests, and each server also sets it locally.
        if header.type == .reconfig { return nil }
        return apply(entry.txn, header)
    }

    private mutating func apply(_ txn: Txn, _ header: TxnHeader) -> Objection? {
        switch txn {
        case .create(let create): return self.create(create, header)
        case .delete(let path):
            guard node(path, at: header.zxid) != nil else { return absent(path, header) }
            remove(path, header.zxid)
        case .setData(let path, let data, let version):
            guard var node = node(path, at: header.zxid) else { return absent(path, header) }
            node.data = data
            node.version = version
            versions[path, default: []].append(Version(zxid: header.zxid, node: node))
        case .multi(let parts):
            // A failed multi changes nothing, but consumes its zxid.
            if parts.contains(where: { $0.type == .error }) { return nil }
            for part in parts {
                if let objection = apply(part.txn, header) { return objection }
            }
        case .setACL, .check, .error, .createSession, .closeSession: break
        }
        return nil
    }

    private func absent(_ path: Path, _ header: TxnHeader) -> Objection {
        (.treeIsHistory, "\(header.zxid) changes \(path), which is not there")
    }

    private mutating func create(_ create: CreateTxn, _ header: TxnHeader) -> Objection? {
        let path = create.path
        if node(path, at: header.zxid) != nil {
            return (.treeIsHistory, "\(header.zxid) creates \(path), which is there")
        }
        if path.bytes.starts(with: Self.sequencePrefix) {
            guard sequential.insert(path).inserted else {
                return (.sequenceNumbersAreNew, "\(header.zxid) creates \(path) once more")
            }
        }
        if create.isEphemeral && sessions[header.session] == nil {
            return (
                .ephemeralsLiveWithSession,
                "\(header.zxid) creates \(path) for session \(header.session), which is not open"
            )
        }
        if inheritsACLs, let objection = checkACL(of: create, header) { return objection }
        let owner = create.isEphemeral ? header.session : .none
        let node = Node(data: create.data, owner: owner, created: header.zxid, acl: create.acl)
        versions[path, default: []].append(Version(zxid: header.zxid, node: node))
        if create.isEphemeral { owned[header.session, default: []].append(path) }
        noteChild(path, header.zxid, isThere: true)
        count += 1
        return nil
    }

    private mutating func checkACL(of create: CreateTxn, _ header: TxnHeader) -> Objection? {
        // The leader chooses that node's ACL.
        if create.path == ReservedPath.settings { return nil }

        // Only Keeper's creates are parts of a multi, and they have the default ACL.
        let requested =
            header.type == .multi ? ACL.openToAll : SimulatedACLs.requested(with: create.data ?? [])
        let parent = create.path.parent ?? .root
        let inherits =
            requested == ACL.openToAll
            && SimulatedACLs.inheritedPaths.contains { parent.isWithin($0) }
        let expected = inherits ? node(parent, at: header.zxid)?.acl : requested

        guard create.acl == expected else {
            return (.aclsAreInherited, "\(header.zxid) creates \(create.path) with the wrong ACL")
        }
        if expected != requested { inheritedCount += 1 }
        return nil
    }

    /// Only sequential nodes are created below this path.
    static let sequenceParent: Path = "/q"
    private static let sequencePrefix = Array("/q/".utf8)

    private mutating func close(_ session: SessionID, _ zxid: Zxid) {
        for path in owned[session] ?? [] { remove(path, zxid) }
        owned[session] = nil
        sessions[session] = nil
    }

    private mutating func remove(_ path: Path, _ zxid: Zxid) {
        if let node = node(path, at: zxid), node.owner != .none {
            owned[node.owner]?.removeAll { $0 == path }
        }
        versions[path, default: []].append(Version(zxid: zxid, node: nil))
        noteChild(path, zxid, isThere: false)
        count -= 1
    }

    private mutating func noteChild(_ path: Path, _ zxid: Zxid, isThere: Bool) {
        guard let parent = path.parent else { return }
        children[parent, default: []].append(
            ChildChange(zxid: zxid, name: Array(path.name), isThere: isThere))
    }
}
