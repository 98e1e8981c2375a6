import AviaryWire
import DequeModule

/// The ACL of a `NodeState`. It is stored as an id, because states are copied too often to hold
/// references.
enum PendingACL: Hashable, Sendable {
    /// An id in the tree's table; no outstanding change has set the ACL.
    case applied(ACLTable.ID)
    /// An id in the table of `OutstandingChanges`.
    case outstanding(ACLTable.ID)

    static let openToAll = applied(.openToAll)
}

/// A node as it will be when everything that is proposed is applied.
struct NodeState: Sendable {
    var exists = true
    /// The node's id; `.none` if the node is not in the tree yet.
    var id = NodeID.none
    var stat: StatPersisted
    var numChildren: Int32
    var acl: PendingACL
    var content: CRC32
    var dataLength: Int
    /// Whether the tree's digest covers the node.
    var isInDigest: Bool

    var digestValue: UInt64 {
        exists && isInDigest ? NodeDigest.value(content: content, stat: stat) : 0
    }
}

/// The effects of writes that are not applied yet, against which the next write is validated.
///
/// Source: ZooKeeperServer.outstandingChanges and PrepRequestProcessor, 3.9.5.
struct OutstandingChanges: ~Copyable, Sendable {
    private struct Record: Sendable {
        /// The node's path. A free slot keeps this buffer for reuse.
        var buffer = PathBuffer()
        var hash: UInt32
        /// The zxid of the newest change; `.zero` in a free slot.
        var zxid: Zxid
        var state: NodeState
        /// Caches `state.digestValue`.
        var digestValue: UInt64

        mutating func change(to state: NodeState, digestValue: UInt64, by zxid: Zxid) {
            self.zxid = zxid
            self.state = state
            self.digestValue = digestValue
        }

        mutating func occupy(_ path: RawSpan, hash: UInt32) {
            buffer.replace(from: 0, with: path)
            self.hash = hash
        }

        mutating func vacate() {
            zxid = .zero
            state.acl = .openToAll
            if buffer.capacity > pathCapacityKept { buffer = PathBuffer() }
        }
    }

    /// Not private: Swift 6.3.1 crashes in a debug build on a noncopyable collection of a private type.
    struct Touch: Sendable {
        let zxid: Zxid
        let slot: UInt32
    }

    /// An undo record for one change.
    private struct Undo: Sendable {
        let slot: UInt32
        /// The record's previous value; nil if there was no record.
        let before: (zxid: Zxid, state: NodeState)?
    }

    private var records: [Record] = []
    /// The ACLs of outstanding creates and setACLs. Each state in a record or in `undo` holds one
    /// reference.
    private var acls = ACLTable()
    private var freeSlots: [UInt32] = []
    private var index = HashIndex()
    private var touches = UniqueDeque<Touch>()
    /// The records of nodes that belong to a session.
    private var slotsByOwner: [NodeOwner: Set<UInt32>] = [:]
    /// Sessions with a proposed close, whose nodes in the tree count as deleted.
    private var endings: [NodeOwner: Zxid] = [:]
    /// `endings` in zxid order, so that a commit need not scan them all.
    private var endingsInOrder = Backlog<(owner: NodeOwner, zxid: Zxid)>()
    private var undo: [Undo] = []
    private var canTakeBack = false
    private var digestBefore: UInt64 = 0
    /// The digest of the tree with all outstanding changes.
    private(set) var digest: UInt64

    init(digest: UInt64) {
        self.digest = digest
    }

    var isEmpty: Bool { touches.isEmpty }

    /// Whether the ACL table is unused.
    var hasNoACL: Bool { acls.isUnused }

    /// - Parameter hash: the hash of the path.
    func find(_ path: RawSpan, hash: UInt32) -> NodeState? {
        number(of: path, hash: hash).map { records[Int($0)].state }
    }

    /// - Parameters:
    ///   - hash: the hash of the path.
    ///   - acl: the node's new ACL; nil keeps the ACL in `state`.
    ///   - before: the node's state so far, nil if it is new.
    /// - Returns: the previous state's contribution to the digest.
    @discardableResult
    mutating func set(
        _ path: RawSpan, hash: UInt32, to state: NodeState, _ acl: ExaminedACL? = nil,
        before: NodeState?, zxid: Zxid
    ) -> UInt64 {
        let value = state.digestValue
        var state = state
        if let acl {
            let id = acls.use(acl)
            state.acl = id == .openToAll ? .openToAll : .outstanding(id)
        } else if case .outstanding(let id) = state.acl {
            acls.useAgain(id)
        }
        if let slot = number(of: path, hash: hash) {
            let valueBefore = records[Int(slot)].digestValue
            digest &+= value &- valueBefore
            let old = (zxid: records[Int(slot)].zxid, state: records[Int(slot)].state)
            if canTakeBack {
                undo.append(Undo(slot: slot, before: old))
            } else {
                release(old.state.acl)
            }
            if old.zxid != zxid { touches.append(Touch(zxid: zxid, slot: slot)) }
            changeOwner(of: slot, to: state.stat.owner)
            records[Int(slot)].change(to: state, digestValue: value, by: zxid)
            return valueBefore
        }
        let valueBefore = before?.digestValue ?? 0
        digest &+= value &- valueBefore
        let slot: UInt32
        if let free = freeSlots.popLast() {
            slot = free
            records[Int(slot)].occupy(path, hash: hash)
            records[Int(slot)].change(to: state, digestValue: value, by: zxid)
        } else {
            slot = UInt32(records.count)
            records.append(Record(hash: hash, zxid: zxid, state: state, digestValue: value))
            records[Int(slot)].occupy(path, hash: hash)
        }
        index.insert(hash: hash, slot)
        if state.stat.owner != .none { slotsByOwner[state.stat.owner, default: []].insert(slot) }
        touches.append(Touch(zxid: zxid, slot: slot))
        if canTakeBack { undo.append(Undo(slot: slot, before: nil)) }
        return valueBefore
    }

    /// Drops the records of changes up to this zxid, which are now in the tree.
    mutating func forget(upTo zxid: Zxid) {
        while !touches.isEmpty, touches[0].zxid <= zxid {
            let touch = touches.removeFirst()
            if records[Int(touch.slot)].zxid == touch.zxid { vacate(touch.slot) }
        }
        while let ending = endingsInOrder.popFirst(if: { $0.zxid <= zxid }) {
            if endings[ending.owner] == ending.zxid { endings[ending.owner] = nil }
            endings.releaseSpareCapacity()
        }
        if touches.isEmpty { releaseSpareCapacity() }
    }

    /// Releases excess capacity. Call only when nothing is outstanding, which happens often.
    private mutating func releaseSpareCapacity() {
        guard records.count > Self.recordsKept else { return }
        records = []
        freeSlots = []
        index = HashIndex()
        touches = UniqueDeque()
        slotsByOwner = [:]
    }

    /// The capacity to keep: enough for the writes in flight on a busy server.
    private static let recordsKept = 4096
    /// The path buffer capacity to keep, in bytes. Most paths fit.
    private static let pathCapacityKept = 256

    /// Records a proposed closeSession: the session's nodes that have no record count as deleted.
    ///
    /// - Parameter digest: the sum of those nodes' digests.
    mutating func end(_ owner: NodeOwner, digest: UInt64, zxid: Zxid) {
        endings[owner] = zxid
        endingsInOrder.append((owner: owner, zxid: zxid))
        self.digest &-= digest
    }

    func isEnding(_ owner: NodeOwner) -> Bool { !endings.isEmpty && endings[owner] != nil }

    /// Starts recording changes for rollback.
    mutating func begin() {
        precondition(!canTakeBack, "only one multi is prepared at a time")
        canTakeBack = true
        digestBefore = digest
    }

    mutating func keep() {
        for change in undo {
            if let before = change.before { release(before.state.acl) }
        }
        endUndo()
    }

    private mutating func endUndo() {
        canTakeBack = false
        undo.removeAllForReuse()
    }

    /// Rolls back all changes since `begin`, which all have this zxid.
    mutating func takeBack(_ zxid: Zxid) {
        for change in undo.reversed() {
            if let before = change.before {
                changeOwner(of: change.slot, to: before.state.stat.owner)
                release(records[Int(change.slot)].state.acl)
                records[Int(change.slot)].change(
                    to: before.state, digestValue: before.state.digestValue, by: before.zxid)
            } else {
                vacate(change.slot)
            }
        }
        while !touches.isEmpty, touches[touches.count - 1].zxid == zxid { _ = touches.removeLast() }
        digest = digestBefore
        endUndo()
    }

    /// The paths and future states of a session's nodes that have a record, in a deterministic
    /// order.
    func records(of owner: NodeOwner) -> [(path: Path, state: NodeState)] {
        (slotsByOwner[owner] ?? []).sorted().map { slot in
            let record = records[Int(slot)]
            return (path: Path([UInt8](copying: record.buffer.path)), state: record.state)
        }
    }

    /// The number of slots, used or free.
    var recordCount: Int { records.count }

    /// The nodes below a path that have a record and will exist. O(`recordCount`).
    func nodes(below top: Path) -> [(path: Path, state: NodeState)] {
        let prefix = top.bytes + [UInt8(ascii: "/")]
        var found: [(path: Path, state: NodeState)] = []
        for slot in records.indices where records[slot].zxid != .zero && records[slot].state.exists
        {
            let buffer = records[slot].buffer
            guard buffer.path.extracting(first: prefix.count).isEqual(to: prefix.raw) else {
                continue
            }
            found.append((Path([UInt8](copying: buffer.path)), records[slot].state))
        }
        return found
    }

    private func number(of path: RawSpan, hash: UInt32) -> UInt32? {
        index.find(hash: hash) { slot in
            let known = records[Int(slot)].buffer
            return known.path.isEqual(to: path)
        }
    }

    /// Resolves a state's ACL in this table or the tree's.
    func acl(of state: NodeState, _ applied: borrowing ACLTable) -> ExaminedACL {
        switch state.acl {
        case .applied(let id): applied.examined(id)
        case .outstanding(let id): acls.examined(id)
        }
    }

    private mutating func release(_ acl: PendingACL) {
        if case .outstanding(let id) = acl { acls.release(id) }
    }

    @inline(__always)
    private mutating func changeOwner(of slot: UInt32, to owner: NodeOwner) {
        let old = records[Int(slot)].state.stat.owner
        if old != owner { move(slot, from: old, to: owner) }
    }

    private mutating func move(_ slot: UInt32, from old: NodeOwner, to owner: NodeOwner) {
        if old != .none {
            slotsByOwner[old]?.remove(slot)
            if slotsByOwner[old]?.isEmpty == true { slotsByOwner[old] = nil }
        }
        if owner != .none { slotsByOwner[owner, default: []].insert(slot) }
    }

    private mutating func vacate(_ slot: UInt32) {
        if records[Int(slot)].zxid == .zero { return }
        changeOwner(of: slot, to: .none)
        index.remove(hash: records[Int(slot)].hash, slot)
        release(records[Int(slot)].state.acl)
        records[Int(slot)].vacate()
        freeSlots.append(slot)
    }
}
