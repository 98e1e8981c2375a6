import AviaryWire

/// A node's index in the `NodeTable`.
package struct NodeID: Hashable, Comparable, Sendable {
    package let rawValue: UInt32

    package init(_ rawValue: UInt32) {
        self.rawValue = rawValue
    }

    package static let root = NodeID(0)
    static let none = NodeID(.max)

    /// A hash that no other id has, so that a `HashIndex` need not compare keys.
    var uniqueHash: UInt32 { rawValue &* 0x9E37_79B1 }

    package static func < (left: NodeID, right: NodeID) -> Bool { left.rawValue < right.rawValue }
}

/// A node of the tree: 72 bytes inline, plus an allocation for its name and data. Fields that a
/// persistent leaf does not need are in a second allocation. Children form an intrusive linked
/// list.
struct Znode: Sendable {
    /// Fields that most nodes do not need.
    fileprivate struct Extras {
        var pzxid: Zxid
        var owner = NodeOwner.none
        var cversion: Int32 = 0
        var aversion: Int32 = 0
        var numChildren: Int32 = 0
        var firstChild = NodeID.none
        var descendantCount: Int32 = 0
        var ownerIndex: UInt32 = 0
    }

    private(set) var czxid: Zxid
    private var mzxid: Zxid
    private var ctime: Int64
    private var mtime: Int64
    private(set) var bytes: NodeBytes
    /// The extra fields, as an array of zero or one element. If it is empty, `pzxid` equals
    /// `czxid`.
    private var extras: [Extras] = []
    private var version: Int32
    /// The checksum state after path and data; see `NodeDigest`.
    var content: CRC32
    var acl: ACLTable.ID
    var parent: NodeID
    var nextSibling = NodeID.none
    /// For the first child, this is the last one.
    var previousSibling = NodeID.none

    init(
        name: RawSpan, data: RawSpan?, stat: StatPersisted, acl: ACLTable.ID, parent: NodeID,
        isCounted: Bool, content: CRC32
    ) {
        bytes = NodeBytes(name: name, data: data, isCounted: isCounted)
        self.acl = acl
        self.parent = parent
        self.content = content
        czxid = stat.czxid
        mzxid = stat.mzxid
        ctime = stat.ctime
        mtime = stat.mtime
        version = stat.version
        setExtras(of: stat)
    }

    /// The memory of a deleted node, which is freed with this value.
    struct Remains: Sendable {
        fileprivate let bytes: NodeBytes
        fileprivate let extras: [Extras]
    }

    /// Leaves the slot vacant, and returns the node's allocations.
    mutating func vacate() -> Remains {
        var (formerBytes, formerExtras) = (NodeBytes.none, [Extras]())
        swap(&formerBytes, &bytes)
        swap(&formerExtras, &extras)
        parent = .none
        return Remains(bytes: formerBytes, extras: formerExtras)
    }

    var nameLength: Int { bytes.nameLength }
    var dataIsNull: Bool { bytes.dataIsNull }
    var dataLength: Int { bytes.dataLength }
    /// Whether the tree's digest covers the node. Nodes below `/zookeeper` are excluded.
    var isCounted: Bool { bytes.isCounted }
    var name: RawSpan {
        @_lifetime(borrow self) get { bytes.name }
    }
    var data: RawSpan {
        @_lifetime(borrow self) get { bytes.data }
    }
    var dataBytes: [UInt8]? { dataIsNull ? nil : [UInt8](copying: data) }
    /// The number of bytes that `writeData` writes.
    var dataFieldByteCount: Int { 4 + dataLength }

    func writeData(to fields: inout JuteFields) { bytes.writeData(to: &fields) }

    /// Sets only the data. For nodes that the digest does not cover.
    mutating func setData(_ data: RawSpan?) { bytes.setData(data) }

    mutating func sharedByteCount() -> Int { bytes.sharedByteCount() }

    /// The changes made by a setData.
    struct DataChange {
        let acl: ACLTable.ID
        /// The change in the data's size, in bytes.
        let growth: Int
        /// See `NodeTable.retiredBytes`.
        let retiredBytes: Int
        /// The change to the tree's digest.
        let digest: UInt64
        let stat: Stat
    }

    /// Does the whole update in place: reading the node out of the table would copy it, and retain
    /// and release its references.
    @discardableResult
    mutating func setData(
        _ data: RawSpan?, content: CRC32, digestBefore: UInt64? = nil, version: Int32,
        by zxid: Zxid, at time: Int64,
        extendedTypes: Bool
    ) -> DataChange {
        let before = (dataLength, digestBefore ?? digestValue)
        let retiredBytes = sharedByteCount()
        bytes.setData(data)
        self.content = content
        self.version = version
        mzxid = zxid
        mtime = time
        return DataChange(
            acl: acl, growth: dataLength - before.0, retiredBytes: retiredBytes,
            digest: digestValue &- before.1,
            stat: clientStat(extendedTypes: extendedTypes))
    }

    var stat: StatPersisted {
        @inline(__always) get {
            var stat = StatPersisted()
            stat.czxid = czxid
            stat.mzxid = mzxid
            stat.ctime = ctime
            stat.mtime = mtime
            stat.version = version
            if extras.isEmpty {
                stat.pzxid = czxid
            } else {
                stat.pzxid = extras[0].pzxid
                stat.owner = extras[0].owner
                stat.cversion = extras[0].cversion
                stat.aversion = extras[0].aversion
            }
            return stat
        }
        set {
            setExtras(of: newValue)
            czxid = newValue.czxid
            mzxid = newValue.mzxid
            ctime = newValue.ctime
            mtime = newValue.mtime
            version = newValue.version
        }
    }

    private mutating func setExtras(of stat: StatPersisted) {
        let isPlain =
            stat.pzxid == stat.czxid && stat.owner == .none && stat.cversion == 0
            && stat.aversion == 0
        if extras.isEmpty && isPlain { return }
        changeExtras {
            $0.pzxid = stat.pzxid
            $0.owner = stat.owner
            $0.cversion = stat.cversion
            $0.aversion = stat.aversion
        }
    }

    private mutating func changeExtras(_ change: (inout Extras) -> Void) {
        if extras.isEmpty { extras = [Extras(pzxid: czxid)] }
        change(&extras[0])
    }

    var owner: NodeOwner { extras.isEmpty ? .none : extras[0].owner }

    var numChildren: Int32 { extras.isEmpty ? 0 : extras[0].numChildren }

    var firstChild: NodeID { extras.isEmpty ? .none : extras[0].firstChild }

    var descendantCount: Int32 { extras.isEmpty ? 0 : extras[0].descendantCount }

    /// - Returns: the parent, whose count changes too.
    mutating func changeDescendants(by change: Int32) -> NodeID {
        changeExtras { $0.descendantCount += change }
        return parent
    }

    /// An ephemeral node's index in its session's list in `DataTree.ephemerals`.
    var ownerIndex: Int {
        get { Int(extras[0].ownerIndex) }
        set { extras[0].ownerIndex = UInt32(newValue) }
    }

    mutating func link(after previous: NodeID, before next: NodeID) {
        (previousSibling, nextSibling) = (previous, next)
    }

    /// Records all children of a loaded node at once.
    mutating func setChildren(first: NodeID, count: Int32, descendants: Int32) {
        changeExtras {
            $0.numChildren = count
            $0.descendantCount = descendants
            $0.firstChild = first
        }
    }

    /// Records an added or removed child; `first` is the new first child.
    ///
    /// - Returns: the parent, whose count of descendants changes too.
    mutating func changeChildren(by change: Int32, first: NodeID) -> NodeID {
        changeExtras {
            $0.numChildren += change
            $0.descendantCount += change
            $0.firstChild = first
        }
        return parent
    }
}
