import AviaryWire

/// The requester of a write, and the zxid and time that the write would get.
struct Requester: Sendable {
    let session: SessionID
    let identities: [Identity]
    let zxid: Zxid
    /// Wall clock, milliseconds since 1970.
    let time: Int64
}

extension RawSpan {
    /// The path in its stored form, in which the root is empty.
    var withoutRootSlash: RawSpan {
        @_lifetime(copy self) get { isRoot ? extracting(first: 0) : self }
    }
}

/// Turns requests into transactions: validates each against the tree and the outstanding changes,
/// and records its effects.
///
/// Source: PrepRequestProcessor, ZooKeeper 3.9.5.
struct WritePreparer: ~Copyable, Sendable {
    let settings: ServerSettings
    let access: AccessControl
    var aclExaminer = ACLExaminer()
    var live: LiveSettings
    var settingsSource: any SettingsSource
    /// The last valid value for the settings node, so that its commit need not parse it again.
    var checkedSettings: (node: [UInt8], result: LiveSettings)?
    var outstanding: OutstandingChanges
    var prepared = PreparedWrites()
    var growth = OutstandingGrowth()
    /// The cost of the recursive deletes in the last write that used Keeper's extensions.
    var removalWork = RemovalWork()
    /// The size of the last write's records with inherited ACLs, without their paths and data.
    var inheritedByteCount = 0
    /// See `ServerCore.treeLimit`.
    var treeLimit: TreeLimit?
    /// The tree size at which the reserve for locks begins: the limit, or the size that the tree
    /// already had when it came under that limit, including the writes in flight.
    var reserveStartBytes = Int.max
    /// The number of writes rejected by the tree size limit, and not yet added to the core's
    /// statistics.
    var refusedGrowthCount = 0
    var fullNotices = NoticePace(perMinute: 1)
    /// Notices for the operator, until the core drains them.
    var notices: [StepEffects.Notice] = []
    /// The top-level names of quotas that have rejected a write, until the core drains them.
    var overQuota: [ByteString] = []
    /// When each quota was last reported, by quota path; wall clock.
    var quotaNoticeTimes: [Path: Int64] = [:]
    /// Rate-limits notices of creates rejected because the parent is out of sequence numbers.
    var sequenceNotices = NoticePace()
    var topLevelNotices = NoticePace()
    /// See `ServerCore.isHandedOnByAddress`.
    private let isHandedOnByAddress: any Sendable = true

    init(_ settings: ServerSettings, _ access: AccessControl, digest: UInt64) {
        self.settings = settings
        self.access = access
        live = LiveSettings(settings)
        settingsSource = LiveSettings(settings)
        outstanding = OutstandingChanges(digest: digest)
    }

    /// Discards all outstanding changes.
    mutating func begin(with tree: borrowing DataTree) {
        outstanding = OutstandingChanges(digest: tree.digest)
        prepared = PreparedWrites()
        growth = OutstandingGrowth()
        reserveStartBytes = .max
    }

    /// Validates an operation, and writes its transaction record.
    mutating func prepare(
        _ code: OpCode, _ reader: inout JuteReader, for requester: Requester,
        in tree: borrowing DataTree,
        into entry: inout LogEntryWriter
    ) throws(ZooKeeperError) {
        switch code {
        case .create, .create2, .createContainer, .createTTL:
            guard let body = try? CreateBody(code, from: &reader) else { throw .marshallingError }
            try prepareCreate(body, code, for: requester, in: tree, into: &entry)
        case .delete:
            guard let body = try? VersionRecord(from: &reader) else { throw .marshallingError }
            try prepareDelete(body, for: requester, in: tree, into: &entry)
        case .setData:
            guard let body = try? SetDataRecord(from: &reader) else { throw .marshallingError }
            try prepareSetData(body, for: requester, in: tree, into: &entry)
        case .setACL:
            guard let body = try? SetACLBody(from: &reader) else { throw .marshallingError }
            try prepareSetACL(body, for: requester, in: tree, into: &entry)
        case .check:
            guard let body = try? VersionRecord(from: &reader) else { throw .marshallingError }
            try prepareCheck(body, for: requester, in: tree, into: &entry)
        case .createIfNotExists:
            guard let body = try? CreateBody(code, from: &reader) else { throw .marshallingError }
            try prepareCreateIfNotExists(body, for: requester, in: tree, into: &entry)
        case .checkNotExists:
            guard let body = try? VersionRecord(from: &reader) else { throw .marshallingError }
            try prepareCheckNotExists(body, for: requester, in: tree, into: &entry)
        case .checkStat:
            guard let body = try? VersionRecord(from: &reader), let stat = try? Stat(from: &reader)
            else { throw .marshallingError }
            try prepareCheckStat(body, stat, for: requester, in: tree, into: &entry)
        case .tryRemove:
            guard let body = try? VersionRecord(from: &reader) else { throw .marshallingError }
            try prepareTryRemove(body, for: requester, in: tree, into: &entry)
        case .removeRecursive:
            guard let body = try? VersionRecord(from: &reader) else { throw .marshallingError }
            try prepareRemoveRecursive(body, for: requester, in: tree, into: &entry)
        // `prepareMulti` handles a multi, and `ServerCore` a reconfig.
        case .multi, .reconfig, .notification, .exists, .getData, .getACL, .getChildren, .sync,
            .ping, .getChildren2, .checkWatches, .removeWatches, .deleteContainer, .multiRead,
            .auth, .setWatches, .sasl, .getEphemerals, .getAllChildrenNumber, .setWatches2,
            .addWatch, .whoAmI, .createSession, .closeSession, .error, .filteredList,
            .listWithStatAndData:
            throw .unimplemented
        }
    }
}

/// A node that will exist, with the hash of its path, which recording a change needs again.
struct FoundNode {
    let state: NodeState
    let hash: UInt32
}

extension WritePreparer {
    /// Like `state(of:in:)`, for a node that is about to change.
    @inline(__always)
    func lookUp(_ path: RawSpan, in tree: borrowing DataTree) -> FoundNode? {
        let hash = tree.hasher.hash(path)
        return state(of: path, hash: hash, in: tree).map { FoundNode(state: $0, hash: hash) }
    }

    /// A node's state after all outstanding changes; nil if it will not exist.
    ///
    /// - Parameter path: empty for the root.
    func state(of path: RawSpan, in tree: borrowing DataTree) -> NodeState? {
        state(of: path, hash: tree.hasher.hash(path), in: tree)
    }

    /// - Parameter hash: the hash of the path.
    func state(of path: RawSpan, hash: UInt32, in tree: borrowing DataTree) -> NodeState? {
        if let state = outstanding.find(path, hash: hash) { return state.exists ? state : nil }
        guard let state = tree.find(path, hash: hash).map({ tree.state(of: $0) }) else {
            return nil
        }
        return outstanding.isEnding(state.stat.owner) ? nil : state
    }

    func checkAccess(
        to node: NodeState, _ needed: Permissions, for requester: Requester,
        in tree: borrowing DataTree
    ) throws(ZooKeeperError) {
        if node.acl == .openToAll { return }
        try access.check(outstanding.acl(of: node, tree.acls), needed, requester.identities)
    }

    /// Checks a write that may be part of a change of the members or of the settings.
    ///
    /// Deviation: administrators may write `/zookeeper/config` and its children, whatever their ACLs say.
    @inline(__always)
    func checkAccess(
        to node: NodeState, _ needed: Permissions, writing path: RawSpan, for requester: Requester,
        in tree: borrowing DataTree
    ) throws(ZooKeeperError) {
        if ReservedPath.coversSettings(path) { return try checkAdministrator(requester) }
        do {
            try checkAccess(to: node, needed, for: requester, in: tree)
        } catch {
            guard ReservedPath.describesMembers(path),
                live.privileges.includesAdministrator(requester.identities)
            else { throw error }
        }
    }

    /// The ACL to store for a requested one.
    mutating func storedACL(
        _ encoded: borrowing EncodedACL, for requester: Requester, in tree: borrowing DataTree
    ) throws(ZooKeeperError) -> ExaminedACL {
        if encoded.isOpenToAll { return .openToAll }
        try access.checkEntryCount(encoded.count)
        let requested = aclExaminer.examine(encoded, besides: tree.acls)
        guard let list = try access.replacement(of: requested, for: requester.identities) else {
            return requested
        }
        return aclExaminer.examine(list, besides: tree.acls)
    }

    /// Records an outstanding change to a path.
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

    /// Deviation: -1 is skipped when versions wrap around. In a request, -1 matches any version, so
    /// a client that read version -1 and sent it back would overwrite concurrent changes.
    static func version(after version: Int32) -> Int32 {
        let next = version &+ 1
        return next == -1 ? 0 : next
    }
}

extension DataTree {
    /// A node's state in the applied tree.
    func state(of id: NodeID) -> NodeState {
        // Use two reads, each small enough that the compiler does not copy the node for it.
        let (stat, numChildren) = nodes.read(id) { ($0.stat, $0.numChildren) }
        let (acl, content, dataLength, isInDigest) = nodes.read(id) {
            ($0.acl, $0.content, $0.dataLength, $0.isInDigest)
        }
        return NodeState(
            id: id, stat: stat, numChildren: numChildren, acl: .applied(acl), content: content,
            dataLength: dataLength, isInDigest: isInDigest)
    }
}
