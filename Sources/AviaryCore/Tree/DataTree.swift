package import AviaryWire
package import NIOCore

/// The znodes, indexed by path.
package struct DataTree: ~Copyable, Sendable {
    var nodes = NodeTable()
    package internal(set) var acls = ACLTable()
    var aclExaminer = ACLExaminer()
    /// Maps a path to its node. A `TreeSnapshot` does not share the index, because copy-on-write
    /// would force the next create to copy the index.
    var index = HashIndex()
    let hasher: ByteHasher
    /// The ephemeral nodes of each session; see `NodeExtras.ownerIndex`.
    var ephemerals: [SessionID: [NodeID]] = [:]
    package internal(set) var ephemeralCount = 0
    var tenantEphemerals = TenantEphemerals()
    /// The loose bytes of nodes whose session ended with many ephemerals. `freeDeletedNodes` frees
    /// them in batches.
    var unfreed: [ByteBlock] = []
    /// The number of containers and nodes with a time to live.
    var reapableCount = 0
    /// The part of `approximateDataSize` that takes no memory, since a node stores only its name.
    var parentPathBytes = 0
    /// Parents that have used many of their sequence numbers.
    var busyParents: Set<NodeID> = []
    var quotas: QuotaTable
    /// Whether the settings node has changed since the core last read it.
    var hasNewSettings = false
    var parentPaths = ParentPaths()
    var listings = ListingCache()
    var childOrder = ChildOrder()
    /// Write traffic since this server started.
    package internal(set) var writes = NamespaceTraffic()
    /// The TTL nodes that transactions have created and deleted since then.
    package internal(set) var ttlNodes = (created: 0, deleted: 0)
    /// The timeouts, in milliseconds, of the sessions that are open as of `lastProcessedZxid`.
    package internal(set) var sessions: [SessionID: Int32] = [:]
    package internal(set) var lastProcessedZxid = Zxid.zero
    /// The sum of the nodes' digests, modulo 2^64.
    package internal(set) var digest: UInt64 = 0
    /// Bytes of paths and data, as reported in `zk_approximate_data_size`: the root counts as `/`.
    package internal(set) var approximateDataSize = 1
    /// Whether owners with the top byte 0xff are TTL nodes (`extendedTypesEnabled`).
    let extendedTypes: Bool
    /// See `ServerCore.isHandedOnByAddress`.
    private let isHandedOnByAddress: any Sendable = true

    /// A tree with no node at all, for a snapshot to be loaded into.
    ///
    /// - Parameter hashSeed: random, so that paths cannot be chosen to collide.
    package init(emptyWithHashSeed hashSeed: UInt64, extendedTypes: Bool) {
        self.hasher = ByteHasher(seed: hashSeed)
        self.extendedTypes = extendedTypes
        quotas = QuotaTable(hasher)
    }

    /// The tree of a server that has never run.
    package init(hashSeed: UInt64, extendedTypes: Bool) {
        self.init(emptyWithHashSeed: hashSeed, extendedTypes: extendedTypes)
        load(path: [], data: [], acl: ACL.openToAll, stat: StatPersisted())
        loadReservedNodes()
    }

    /// Adds `/zookeeper` and its children to a tree that has only its root.
    package mutating func loadReservedNodes() {
        var configStat = StatPersisted()
        configStat.aversion = -1
        for path: Path in ["/zookeeper", "/zookeeper/quota"] {
            load(path: path.bytes, data: [], acl: ACL.openToAll, stat: StatPersisted())
        }
        load(
            path: ReservedPath.config.bytes, data: [], acl: ACL.readableByAll, stat: configStat)
        childOrder.restore(in: &nodes, &listings)
    }

    /// A snapshot of the tree, taken in O(1): the node table is copy-on-write, chunk by chunk.
    package var snapshot: TreeSnapshot {
        TreeSnapshot(
            zxid: lastProcessedZxid, digest: digest, sessions: sessions, acls: acls, nodes: nodes,
            extendedTypes: extendedTypes, memoryBytes: memoryBytes,
            approximateDataSize: approximateDataSize)
    }

    /// The number of nodes. Unlike Apache's, it counts the root once.
    package var nodeCount: Int { nodes.count }

    // MARK: Looking up

    /// The node at a path; `/` and the empty path are the root.
    package func find(_ path: RawSpan) -> NodeID? { find(path, hash: hasher.hash(path)) }

    /// - Parameter hash: the path's hash, computed by `hasher`.
    func find(_ path: RawSpan, hash: UInt32) -> NodeID? {
        if path.byteCount <= 1 {
            if path.byteCount == 0 || path.byte(at: 0) == UInt8(ascii: "/") { return .root }
        }
        return index.find(hash: hash) { number in leads(to: NodeID(number), path) }
            .map { NodeID($0) }
    }

    package func find(_ path: Path) -> NodeID? { find(path.bytes.raw) }

    private func leads(to id: NodeID, _ path: RawSpan) -> Bool {
        var end = path.byteCount
        var id = id
        while id != .root {
            if end >= ParentPaths.minimumLength,
                let isEqual = parentPaths.confirms(path.extracting(first: end), of: id)
            {
                return isEqual
            }
            let parent = nodes.read(id) { node -> NodeID? in
                let start = end - node.nameLength
                guard start >= 1, path.byte(at: start - 1) == UInt8(ascii: "/"),
                    node.name.isEqual(to: path.extracting(start..<end))
                else { return nil }
                end = start - 1
                return node.parent
            }
            guard let parent else { return false }
            id = parent
        }
        return end == 0
    }

    /// The path of a node; `/` for the root.
    package func path(of id: NodeID) -> Path { nodes.path(of: id) }

    // MARK: Reading a node

    package func stat(of id: NodeID) -> Stat {
        nodes.read(id) { $0.clientStat(extendedTypes: extendedTypes) }
    }

    package func persistedStat(of id: NodeID) -> StatPersisted { nodes[id].stat }

    package func aclID(of id: NodeID) -> ACLTable.ID { nodes[id].acl }

    package func acl(of id: NodeID) -> [ACL] { acls[aclID(of: id)] }

    func examinedACL(of id: NodeID) -> ExaminedACL { acls.examined(aclID(of: id)) }

    mutating func examine(_ list: [ACL]) -> ExaminedACL { aclExaminer.examine(list, besides: acls) }

    package func data(of id: NodeID) -> [UInt8]? { nodes[id].dataBytes }

    /// Writes the data as a jute buffer, preserving null, followed by the `Stat`.
    package func writeDataAndStat(of id: NodeID, to reply: inout ByteBuffer) {
        let node = nodes[id]
        let stat = node.clientStat(extendedTypes: extendedTypes)
        reply.writeFields(byteCount: node.dataFieldByteCount + Stat.byteCount) { fields in
            node.writeData(to: &fields)
            stat.write(to: &fields)
        }
    }

    /// The names of the children as a vector, oldest first. O(children).
    package func writeChildren(of id: NodeID, to reply: inout ByteBuffer) {
        let (count, first) = nodes.read(id) { ($0.numChildren, $0.firstChild) }
        reply.writeInteger(count)
        if !listings.write(of: id, to: &reply) { nodes.writeNames(from: first, to: &reply) }
    }

    /// The number of nodes below a node.
    package func descendantCount(of id: NodeID) -> Int {
        Int(nodes[id].descendantCount)
    }

    /// Visits all nodes below `top`, excluding `top` itself.
    func forEachDescendant(of top: NodeID, _ body: (NodeID) -> Void) {
        var id = nodes[top].firstChild
        while id != .none {
            body(id)
            if nodes[id].firstChild != .none {
                id = nodes[id].firstChild
                continue
            }
            while id != top && nodes[id].nextSibling == .none { id = nodes[id].parent }
            if id == top { return }
            id = nodes[id].nextSibling
        }
    }

    /// The paths of a session's ephemeral nodes, sorted.
    package func ephemeralPaths(of session: SessionID) -> [Path] {
        (ephemerals[session] ?? []).map { path(of: $0) }.sorted()
    }

    /// Sessions that own ephemeral nodes, sorted.
    package var sessionsWithEphemerals: [SessionID] { ephemerals.keys.sorted() }

    // MARK: Loading a snapshot

    /// Inserts a stored node; parents must come before their children. `TreeLoader` is faster for
    /// a whole snapshot.
    ///
    /// - Parameter path: empty for the root.
    /// - Returns: false if the parent is not there.
    @discardableResult
    package mutating func load(
        path: [UInt8], data: [UInt8]?, acl: [ACL], stat: StatPersisted
    ) -> Bool {
        let path = path.raw
        var parent = NodeID.none
        if !path.isEmpty {
            guard let parentLength = path.parentLength,
                let found = find(path.extracting(first: parentLength))
            else { return false }
            parent = found
        }
        let acl = examine(acl)
        insertNode(
            path: path, hash: hasher.hash(path), parent: parent,
            parentLength: path.parentLength ?? 0, data: data?.raw, acl: acl, stat: stat)
        nodes.finishTransaction()
        rereadQuota(ofNode: path)
        return true
    }

    package mutating func load(session: SessionID, timeoutMilliseconds: Int32) {
        sessions[session] = timeoutMilliseconds
    }

    /// Advances the last zxid to the start of a new leader's epoch; all earlier history is applied.
    mutating func startEpoch(_ zxid: Zxid) {
        lastProcessedZxid = max(lastProcessedZxid, zxid)
    }

    /// The data of `/zookeeper/config`.
    package var configurationText: ByteString {
        ByteString(find(ReservedPath.config).flatMap { data(of: $0) } ?? [])
    }

    /// Sets the data of `/zookeeper/config`, which the digest does not cover.
    ///
    /// - Parameter time: wall clock, milliseconds since 1970.
    mutating func setConfiguration(_ text: [UInt8], at time: Int64) {
        let path = ReservedPath.config.bytes
        guard let id = find(path.raw) else { return }
        approximateDataSize += text.count - nodes[id].dataLength
        var stat = nodes[id].stat
        (stat.version, stat.mzxid, stat.mtime) = (-1, Self.version(in: text) ?? stat.mzxid, time)
        let content = NodeDigest.content(path: path.raw, data: text.raw)
        nodes.setData(text.raw, content: content, stat: stat, of: id)
    }

    /// The zxid that created a configuration; nil if it was only read from a file.
    private static func version(in text: [UInt8]) -> Zxid? {
        let lines = String(decoding: text, as: UTF8.self).split(separator: "\n")
        let version = lines.last { $0.hasPrefix("version=") }?.dropFirst("version=".count)
        guard let number = version.flatMap({ Int64($0, radix: 16) }), number > 0 else { return nil }
        return Zxid(number)
    }

    /// Call once, after all nodes and sessions of a snapshot have been loaded.
    package mutating func finishLoading(zxid: Zxid) {
        childOrder.restore(in: &nodes, &listings)
        lastProcessedZxid = zxid
    }
}

/// Nodes that the server creates itself.
package enum ReservedPath {
    package static let zookeeper: Path = "/zookeeper"
    package static let quota: Path = "/zookeeper/quota"
    package static let config: Path = "/zookeeper/config"
    /// An Aviary-specific node that asks a leader to hand over. It holds the leader's id, and
    /// optionally a space and the successor's. The request is valid only in the epoch in which it
    /// was written.
    package static let handOver: Path = "/zookeeper/config/hand-over"
    /// An Aviary-specific node with the lines of `zoo.cfg` that hold for all members.
    package static let settings: Path = "/zookeeper/config/settings"

    /// Whether a node is `/zookeeper` or below it.
    package static func covers(_ path: Path) -> Bool { covers(path.bytes.raw) }

    static func covers(_ path: RawSpan) -> Bool {
        guard mayCover(path) else { return false }
        let prefix = prefix
        return path.extracting(first: prefix.count).isEqual(to: prefix.raw)
            || path.isEqual(to: prefix.raw.extracting(droppingLast: 1))
    }

    /// A fast pre-check that rules out nearly all other paths, and is cheaper than accessing a
    /// static array.
    @inline(__always)
    static func mayCover(_ path: RawSpan) -> Bool {
        path.byteCount > 1 && path.byte(at: 1) == UInt8(ascii: "z")
    }

    static let prefix = zookeeper.bytes + [UInt8(ascii: "/")]

    /// Whether a node is the settings node, or would be below it.
    @inline(__always)
    static func coversSettings(_ path: RawSpan) -> Bool {
        mayCover(path) && path.isWithin(settings.bytes)
    }

    /// Whether a node is `/zookeeper/config` or one of its children.
    static func describesMembers(_ path: RawSpan) -> Bool {
        let bytes = config.bytes
        if path.isEqual(to: bytes.raw) { return true }
        return path.extracting(first: path.parentLength ?? 0).isEqual(to: bytes.raw)
    }

    static func isUndeletable(_ path: RawSpan) -> Bool {
        path.isRoot || mayCover(path) && undeletable.contains { path.isEqual(to: $0.bytes.raw) }
    }

    private static let undeletable = [zookeeper, quota, config]
}

extension Znode {
    /// - Parameter extendedTypes: see `StatPersisted.clientStat`.
    @inline(__always)
    func clientStat(extendedTypes: Bool) -> Stat {
        stat.clientStat(
            dataLength: dataLength, numChildren: numChildren, extendedTypes: extendedTypes)
    }
}

extension StatPersisted {
    /// The node's stat as clients see it. Source: DataNode.copyStat, ZooKeeper 3.9.5.
    ///
    /// - Parameter extendedTypes: whether there are TTL nodes. If not, an owner that looks like a
    ///   TTL marker is a session of server 255.
    func clientStat(dataLength: Int, numChildren: Int32, extendedTypes: Bool) -> Stat {
        var result = Stat()
        result.czxid = czxid
        result.mzxid = mzxid
        result.pzxid = pzxid
        result.ctime = ctime
        result.mtime = mtime
        result.version = version
        result.cversion = cversion &* 2 &- numChildren
        result.aversion = aversion
        result.ephemeralOwner = owner.session(extendedTypes: extendedTypes)?.rawValue ?? 0
        result.dataLength = Int32(dataLength)
        result.numChildren = numChildren
        return result
    }
}
