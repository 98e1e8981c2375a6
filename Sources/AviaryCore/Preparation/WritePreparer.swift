import AviaryWire

/// Who asks for a write, and the place it would take.
struct Asker: Sendable {
    let session: SessionID
    let identities: [Identity]
    let zxid: Zxid
    /// Wall clock, milliseconds since 1970.
    let time: Int64
}

extension RawSpan {
    /// The root's path as it is kept: empty.
    var withoutRootSlash: RawSpan {
        @_lifetime(copy self) get { isRoot ? extracting(first: 0) : self }
    }
}

/// Makes transactions of requests: checks each against the tree and what is outstanding, and notes what it
/// will change.
///
/// Source: PrepRequestProcessor, ZooKeeper 3.9.5.
struct WritePreparer: ~Copyable, Sendable {
    let settings: ServerSettings
    let access: AccessControl
    var outstanding: OutstandingChanges
    var prepared = PreparedWrites()
    /// For the operator, since they were last taken.
    var notices: [StepEffects.Notice] = []
    /// The first names of paths whose quota has refused something, since they were last taken.
    var overQuota: [ByteString] = []
    /// When the operator was last told of a quota; wall clock, by the path that has it.
    var quotaNoticeTimes: [Path: Int64] = [:]
    /// Of creates that are refused because their parent's sequence numbers are used up.
    var sequenceNotices = NoticePace()
    /// See the same in `ServerCore`.
    private let isHandedOnByAddress: any Sendable = true

    init(_ settings: ServerSettings, _ access: AccessControl, digest: UInt64) {
        self.settings = settings
        self.access = access
        outstanding = OutstandingChanges(digest: digest)
    }

    /// What was outstanding will not come to be.
    mutating func begin(with tree: borrowing DataTree) {
        outstanding = OutstandingChanges(digest: tree.digest)
        prepared = PreparedWrites()
    }

    /// Writes the record of an operation, or says why there is none.
    mutating func prepare(
        _ code: OpCode, _ reader: inout JuteReader, for asker: Asker, in tree: borrowing DataTree,
        into entry: inout LogEntryWriter
    ) throws(ZooKeeperError) {
        switch code {
        case .create, .create2, .createContainer, .createTTL:
            guard let body = try? CreateBody(code, from: &reader) else { throw .marshallingError }
            try prepareCreate(body, code, for: asker, in: tree, into: &entry)
        case .delete:
            guard let body = try? VersionRecord(from: &reader) else { throw .marshallingError }
            try prepareDelete(body, for: asker, in: tree, into: &entry)
        case .setData:
            guard let body = try? SetDataRecord(from: &reader) else { throw .marshallingError }
            try prepareSetData(body, for: asker, in: tree, into: &entry)
        case .setACL:
            guard let body = try? SetACLRecord(from: &reader) else { throw .marshallingError }
            try prepareSetACL(body, for: asker, in: tree, into: &entry)
        case .check:
            guard let body = try? VersionRecord(from: &reader) else { throw .marshallingError }
            try prepareCheck(body, for: asker, in: tree, into: &entry)
        // A multi is prepared as a whole, and a reconfiguration by who knows the members.
        case .multi, .reconfig, .notification, .exists, .getData, .getACL, .getChildren, .sync,
            .ping, .getChildren2, .checkWatches, .removeWatches, .deleteContainer, .multiRead,
            .auth, .setWatches, .sasl, .getEphemerals, .getAllChildrenNumber, .setWatches2,
            .addWatch, .whoAmI, .createSession, .closeSession, .error:
            throw .unimplemented
        }
    }
}

extension WritePreparer {
    /// A node as it will be when all that is outstanding is applied; nil if there is none.
    ///
    /// - Parameter path: the root's is empty.
    func state(of path: RawSpan, in tree: borrowing DataTree) -> NodeState? {
        state(of: path, hash: tree.hasher.hash(path), in: tree)
    }

    /// - Parameter hash: of the path.
    func state(of path: RawSpan, hash: UInt32, in tree: borrowing DataTree) -> NodeState? {
        if let state = outstanding.find(path, hash: hash) { return state.exists ? state : nil }
        guard let state = tree.find(path, hash: hash).map({ tree.state(of: $0) }) else {
            return nil
        }
        return outstanding.isEnding(state.stat.owner) ? nil : state
    }

    func checkAccess(
        to node: NodeState, _ needed: Permissions, for asker: Asker, in tree: borrowing DataTree
    ) throws(ZooKeeperError) {
        if node.acl == .openToAll { return }
        try access.check(outstanding.acl(of: node, tree.acls), needed, asker.identities)
    }

    /// Notes what will be at a path.
    mutating func note(
        _ state: NodeState, at path: RawSpan, before: NodeState?, zxid: Zxid,
        in tree: borrowing DataTree
    ) {
        outstanding.set(
            path, hash: tree.hasher.hash(path), to: state, before: before, zxid: zxid)
    }

    func checkVersion(_ asked: Int32, against actual: Int32) throws(ZooKeeperError) {
        if asked != -1 && asked != actual { throw .badVersion }
    }

    /// Deviation: -1 is left out when versions have come round. In a request it stands for any version,
    /// so that whoever names it would overwrite what it has not read.
    static func version(after version: Int32) -> Int32 {
        let next = version &+ 1
        return next == -1 ? 0 : next
    }
}

extension DataTree {
    /// A node as it is applied.
    func state(of id: NodeID) -> NodeState {
        // In two reads, each small enough that the compiler does not copy the node for it.
        let (stat, numChildren) = nodes.read(id) { ($0.stat, $0.numChildren) }
        let (acl, content, dataLength, isCounted) = nodes.read(id) {
            ($0.acl, $0.content, $0.dataLength, $0.isCounted)
        }
        return NodeState(
            id: id, stat: stat, numChildren: numChildren, acl: .applied(acl), content: content,
            dataLength: dataLength, isCounted: isCounted)
    }
}
