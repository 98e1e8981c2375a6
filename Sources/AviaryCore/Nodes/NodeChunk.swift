import AviaryWire

/// 64 nodes. Their names and small values are *packed* into one arena. Those that are large, or that
/// were written while the arena had no room or a snapshot shared it, are *loose*: each has its own
/// allocation. So a write during a snapshot copies the records, but never the other nodes' data.
///
/// The conformance is unchecked because `NodeTable` changes a chunk only while it has the only reference.
final class NodeChunk: @unchecked Sendable {
    struct LooseBytes: Sendable {
        var block: ByteBlock
        let nameLength: UInt32

        var dataLength: Int { block.count - Int(nameLength) }
        var isPackable: Bool { block.count <= NodeChunk.maximumPackedBytes }

        static var overheadBytes: Int { ByteBlock.overheadBytes + MemoryLayout<Self>.stride }
    }

    static var size: Int { 64 }
    /// Of a node's name and data together. Moving more would cost more time than it saves memory.
    static var maximumPackedBytes: Int { 255 }
    /// The size of an arena that holds any 64 packed nodes.
    static var fullArenaBytes: Int { size * maximumPackedBytes }

    private(set) var arena: ByteBlock
    private var arenaEnd: Int32 = 0
    private(set) var loose = SparseSlots<LooseBytes>()
    private(set) var extras = SparseSlots<NodeExtras>()
    private(set) var nodeCount = 0
    /// What `repack` would save: the holes in the arena, and the overhead of small loose nodes.
    private(set) var wasteBytes = 0
    /// Whether the table has listed this chunk, to repack it once no snapshot shares its arena.
    var awaitsRepacking = false
    var records = InlineArray<64, NodeRecord>(repeating: NodeRecord())

    init(arena: consuming ByteBlock) { self.arena = arena }

    func copy() -> NodeChunk {
        let copy = NodeChunk(arena: arena)
        (copy.arenaEnd, copy.loose, copy.extras) = (arenaEnd, loose, extras)
        (copy.nodeCount, copy.wasteBytes) = (nodeCount, wasteBytes)
        copy.awaitsRepacking = awaitsRepacking
        copy.records = records
        return copy
    }

    /// The most memory that a `copy` takes.
    var copiedBytes: Int {
        Self.size * MemoryLayout<NodeRecord>.stride + loose.byteCount + extras.byteCount
    }

    // MARK: Nodes

    func occupy(_ slot: Int, _ record: NodeRecord, name: RawSpan, data: RawSpan?) {
        records[slot] = record
        records[slot].dataIsNull = data == nil
        nodeCount += 1
        let count = name.byteCount + (data?.byteCount ?? 0)
        guard count <= Self.maximumPackedBytes, Int(arenaEnd) + count <= arena.count,
            !arena.isShared()
        else { return addLoose(Self.looseBytes(name, data), at: slot) }
        let offset = Int(arenaEnd)
        arena.write(name, at: offset)
        if let data { arena.write(data, at: offset + name.byteCount) }
        records[slot].extent = NodeRecord.Extent(
            offset: UInt16(offset), nameLength: UInt8(name.byteCount),
            dataLength: UInt8(count - name.byteCount))
        arenaEnd += Int32(count)
    }

    /// - Returns: the node's own allocation, if it had one.
    func vacate(_ slot: Int) -> ByteBlock? {
        let block = removeBytes(at: slot)
        if extras.contains(slot) { extras.remove(at: slot) }
        records[slot] = NodeRecord()
        nodeCount -= 1
        return block
    }

    /// A change gives the node extra fields if it has none.
    subscript(extras slot: Int) -> NodeExtras {
        @inline(__always) get {
            extras.contains(slot) ? extras[slot] : NodeExtras(pzxid: records[slot].czxid)
        }
        @inline(__always) _modify {
            if !extras.contains(slot) {
                extras.insert(NodeExtras(pzxid: records[slot].czxid), at: slot)
            }
            yield &extras[slot]
        }
    }

    /// Counts descendants for a node, and for its ancestors while they are in this chunk.
    ///
    /// - Returns: the first ancestor that is not.
    @inline(never)
    func changeDescendants(from first: NodeID, by change: Int32) -> NodeID {
        var id = first
        repeat {
            self[extras: id.slot].descendantCount += change
            id = records[id.slot].parent
        } while id != .none && id.chunk == first.chunk
        return id
    }

    @inline(__always)
    func setStat(_ stat: StatPersisted, at slot: Int) {
        (records[slot].czxid, records[slot].mzxid) = (stat.czxid, stat.mzxid)
        (records[slot].ctime, records[slot].mtime) = (stat.ctime, stat.mtime)
        records[slot].version = stat.version
        let isPlain =
            stat.pzxid == stat.czxid && stat.owner == .none && stat.cversion == 0
            && stat.aversion == 0 && (stat.ctime | stat.mtime) >> NodeRecord.timeBits == 0
        if !isPlain || extras.contains(slot) { Self.store(stat, in: &self[extras: slot]) }
    }

    private static func store(_ stat: StatPersisted, in extras: inout NodeExtras) {
        (extras.pzxid, extras.owner) = (stat.pzxid, stat.owner)
        (extras.cversion, extras.aversion) = (stat.cversion, stat.aversion)
        extras.ctimeHigh = Int32(stat.ctime >> NodeRecord.timeBits)
        extras.mtimeHigh = Int32(stat.mtime >> NodeRecord.timeBits)
    }

    // MARK: Names and data

    /// The memory of a node's name and data if a snapshot shares them, and otherwise 0.
    func sharedByteCount(at slot: Int) -> Int {
        guard loose.contains(slot) else {
            return arena.isShared() ? records[slot].extent.byteCount : 0
        }
        return loose[slot].block.isShared() ? ByteBlock.overheadBytes + loose[slot].block.count : 0
    }

    /// Most new values are as long as the old one, and need no allocation.
    ///
    /// - Returns: false, with nothing changed, if `replaceData` is needed.
    @inline(__always)
    func overwriteData(_ data: RawSpan, at slot: Int) -> Bool {
        if loose.contains(slot) {
            guard Self.overwrite(&loose[slot], with: data) else { return false }
        } else {
            let extent = records[slot].extent
            guard data.byteCount == Int(extent.dataLength), !arena.isShared() else { return false }
            arena.write(data, at: Int(extent.offset) + Int(extent.nameLength))
        }
        records[slot].dataIsNull = false
        return true
    }

    private static func overwrite(_ bytes: inout LooseBytes, with data: RawSpan) -> Bool {
        guard data.byteCount == bytes.dataLength, !bytes.block.isShared() else { return false }
        bytes.block.write(data, at: Int(bytes.nameLength))
        return true
    }

    func replaceData(_ data: RawSpan?, at slot: Int) {
        records[slot].dataIsNull = data == nil
        let (extent, length) = (records[slot].extent, data?.byteCount ?? 0)
        if !loose.contains(slot), length <= Int(extent.dataLength), !arena.isShared() {
            if let data { arena.write(data, at: Int(extent.offset) + Int(extent.nameLength)) }
            records[slot].extent.dataLength = UInt8(length)
            wasteBytes += Int(extent.dataLength) - length
            return
        }
        let node = Znode(self, slot)
        let bytes = Self.looseBytes(node.name, data)
        if loose.contains(slot), loose[slot].isPackable == bytes.isPackable {
            loose[slot] = bytes
        } else {
            _ = removeBytes(at: slot)
            addLoose(bytes, at: slot)
        }
    }

    private static func looseBytes(_ name: RawSpan, _ data: RawSpan?) -> LooseBytes {
        var block = ByteBlock(count: name.byteCount + (data?.byteCount ?? 0))
        block.write(name, at: 0)
        if let data { block.write(data, at: name.byteCount) }
        return LooseBytes(block: block, nameLength: UInt32(name.byteCount))
    }

    private func addLoose(_ bytes: consuming LooseBytes, at slot: Int) {
        if bytes.isPackable { wasteBytes += LooseBytes.overheadBytes }
        loose.insert(bytes, at: slot)
    }

    private func removeBytes(at slot: Int) -> ByteBlock? {
        wasteBytes += exchange(&records[slot].extent, with: NodeRecord.Extent()).byteCount
        guard loose.contains(slot) else { return nil }
        let bytes = loose.remove(at: slot)
        if bytes.isPackable { wasteBytes -= LooseBytes.overheadBytes }
        return bytes.block
    }

    // MARK: Repacking

    /// A full chunk may waste 44 bytes a node, and an empty one nothing.
    var isWasteful: Bool { wasteBytes > (nodeCount == 0 ? 0 : 768 + 32 * nodeCount) }

    var hasSpareRoom: Bool { Int(arenaEnd) < arena.count }

    /// Whether repacking would duplicate data that a snapshot keeps.
    var sharesArena: Bool { nodeCount > loose.count && arena.isShared() }

    /// Moves all small nodes into a new arena of their exact size.
    ///
    /// - Returns: the former arena.
    func repack() -> ByteBlock {
        if nodeCount == 0 {
            (arenaEnd, wasteBytes, loose) = (0, 0, SparseSlots())
            return exchange(&arena, with: .empty)
        }

        var total = 0
        for slot in 0..<Self.size {
            let count =
                loose.contains(slot) ? loose[slot].block.count : records[slot].extent.byteCount
            if count <= Self.maximumPackedBytes { total += count }
        }
        var packed = total == 0 ? ByteBlock.empty : ByteBlock(count: total)
        if wasteBytes > 0 {
            moveSmallNodes(to: &packed)
        } else if total > 0 {
            let owner = Znode(self, 0)
            packed.write(arena.bytes(at: 0, count: total, of: owner), at: 0)
        }
        (arenaEnd, wasteBytes) = (Int32(total), 0)
        return exchange(&arena, with: packed)
    }

    private func moveSmallNodes(to packed: inout ByteBlock) {
        var (large, end) = (SparseSlots<LooseBytes>(), 0)
        for slot in 0..<Self.size {
            let node = Znode(self, slot)
            let (nameLength, dataLength) = (node.nameLength, node.dataLength)
            if nameLength + dataLength > Self.maximumPackedBytes {
                large.insert(loose[slot], at: slot)
                continue
            }
            if nameLength + dataLength > 0 { packed.write(node.nameAndData, at: end) }
            records[slot].extent = NodeRecord.Extent(
                offset: UInt16(end), nameLength: UInt8(nameLength), dataLength: UInt8(dataLength))
            end += nameLength + dataLength
        }
        loose = large
    }

    func checkInvariants() {
        let slots = 0..<Self.size
        let holes = Int(arenaEnd) - slots.reduce(0) { $0 + records[$1].extent.byteCount }
        let unpacked = slots.count { loose.contains($0) && loose[$0].isPackable }
        precondition(wasteBytes == holes + unpacked * LooseBytes.overheadBytes, "waste is counted")
        precondition(!isWasteful || awaitsRepacking, "only a snapshot delays repacking")
    }
}
