import AviaryWire
import NIOCore

/// The nodes, in chunks that are copied on write one at a time: a copy of the table is a snapshot.
struct NodeTable: Sendable {
    private var chunks: ContiguousArray<NodeChunk> = []
    private var freeList = FreeList()
    /// Wasteful chunks whose arenas a snapshot shared. Each later write repacks one of them.
    private var postponed: [Int32] = []
    /// Chunks that the current transaction's deletes have made wasteful. It may go on to empty them,
    /// so they are repacked only at its end.
    private var thinned: [Int32] = []
    /// The change in one parent's children that its ancestors have not counted yet.
    private var uncounted = (parent: NodeID.none, change: Int32(0))
    private(set) var count = 0
    /// The number of slots, including vacant ones.
    private(set) var end = 0
    /// The number of nodes whose name and data have their own allocation.
    private(set) var looseCount = 0
    /// The running total of the chunks and values that were replaced while a snapshot shared them.
    var retiredBytes = 0
    /// See `TreeSnapshot.retaining`.
    var lease: (any AnyObject & Sendable)?

    // MARK: Reading

    @inline(__always)
    subscript(id: NodeID) -> Znode { Znode(chunks[id.chunk], id.slot) }

    /// Ends the view with the closure, so that a later change does not copy the node's chunk.
    @inline(__always)
    func read<Value>(_ id: NodeID, _ body: (borrowing Znode) -> Value) -> Value { body(self[id]) }

    /// The path of a node; `/` for the root.
    func path(of id: NodeID) -> Path {
        if id == .root { return .root }
        var names: [NodeID] = []
        var node = id
        while node != .root {
            names.append(node)
            node = self[node].parent
        }
        var bytes: [UInt8] = []
        for node in names.reversed() { appendName(of: node, to: &bytes) }
        return Path(bytes)
    }

    /// Appends a slash and the node's name to a path.
    func appendName(of id: NodeID, to path: inout [UInt8]) {
        path.append(UInt8(ascii: "/"))
        read(id) { path.append($0.name) }
    }

    /// Writes the names of a node and its following siblings.
    ///
    /// The names are written in batches, because every buffer write checks the capacity again and
    /// there may be 100,000 names.
    func writeNames(from first: NodeID, to reply: inout ByteBuffer) {
        var id = first
        while id != .none {
            let needed = read(id) { JuteFields.byteCount(of: $0.name) }
            reply.writeFields(atLeast: max(needed, Self.namesCapacity)) { fields in
                while id != .none, let next = writeName(of: id, to: &fields) { id = next }
            }
        }
    }

    /// - Returns: the next sibling; nil if the name does not fit.
    private func writeName(of id: NodeID, to fields: inout JuteFields) -> NodeID? {
        read(id) { node in
            guard fields.hasCapacity(for: node.name) else { return nil }
            fields.write(node.name)
            return node.nextSibling
        }
    }

    /// The size of one batch of names, in bytes.
    private static let namesCapacity = 1024

    // MARK: Changing

    subscript(record id: NodeID) -> NodeRecord {
        get { chunks[id.chunk].records[id.slot] }
        @inline(__always) _modify { yield &own(id.chunk).records[id.slot] }
    }

    subscript(extras id: NodeID) -> NodeExtras {
        get { chunks[id.chunk][extras: id.slot] }
        @inline(__always) _modify { yield &own(id.chunk)[extras: id.slot] }
    }

    mutating func setStat(_ stat: StatPersisted, of id: NodeID) {
        own(id.chunk).setStat(stat, at: id.slot)
    }

    /// Records an added or removed child. The parent's ancestors count it by the end of the
    /// transaction, together with the siblings that follow it.
    ///
    /// - Parameter first: the new first child.
    mutating func changeChildren(of parent: NodeID, by change: Int32, first: NodeID) {
        // Deleting a parent changes another parent's children, so it is counted while it exists.
        if parent != uncounted.parent { countInAncestors() }
        uncounted = (parent, uncounted.change + change)

        self[extras: parent].changeChildren(by: change, first: first)
    }

    /// Completes the work that a transaction's changes share. Until then, `descendantCount` may be
    /// out of date.
    @inline(__always)
    mutating func finishTransaction() {
        countInAncestors()
        if !thinned.isEmpty { repackThinned() }
    }

    private mutating func countInAncestors() {
        let (parent, change) = exchange(&uncounted, with: (.none, 0))
        if change == 0 { return }

        var id = self[parent].parent
        while id != .none { id = own(id.chunk).changeDescendants(from: id, by: change) }
    }

    /// Sets only the data. For nodes that the digest does not cover.
    mutating func setData(_ data: RawSpan?, of id: NodeID) {
        setData(data, of: id, in: own(id.chunk))
        repackPostponed()
    }

    mutating func setData(_ data: RawSpan?, content: CRC32, stat: StatPersisted, of id: NodeID) {
        do {
            let chunk = own(id.chunk)
            chunk.records[id.slot].content = content
            chunk.setStat(stat, at: id.slot)
            setData(data, of: id, in: chunk)
        }
        repackPostponed()
    }

    @inline(__always)
    private mutating func setData(_ data: RawSpan?, of id: NodeID, in chunk: NodeChunk) {
        if let data, chunk.overwriteData(data, at: id.slot) { return }
        retiredBytes &+= chunk.sharedByteCount(at: id.slot)
        change(chunk, at: id.chunk) { chunk.replaceData(data, at: id.slot) }
    }

    mutating func insert(
        _ record: NodeRecord, name: RawSpan, data: RawSpan?, stat: StatPersisted
    ) -> NodeID {
        repackPostponed()
        let id = NodeID(freeList.take(below: end) ?? addSlot())
        let chunk = own(id.chunk)
        change(chunk, at: id.chunk) { chunk.occupy(id.slot, record, name: name, data: data) }
        chunk.setStat(stat, at: id.slot)
        count += 1
        return id
    }

    /// - Returns: the node's own allocation, if it had one, so that the caller may free it later.
    mutating func remove(_ id: NodeID) -> ByteBlock? {
        repackPostponed()
        let chunk = own(id.chunk)
        retiredBytes &+= chunk.sharedByteCount(at: id.slot)

        let wasWasteful = chunk.isWasteful
        if chunk.loose.contains(id.slot) { looseCount -= 1 }
        let block = chunk.vacate(id.slot)
        // A chunk that waits for a snapshot to end need wait no longer once it is empty.
        let isDue = chunk.isWasteful && (!wasWasteful || chunk.nodeCount == 0)
        if isDue { thinned.append(Int32(id.chunk)) }
        count -= 1

        if chunk.nodeCount == 0 {
            // Keep one empty chunk, or creating and deleting one node would allocate a chunk each
            // time.
            chunks.cutEnd(keeping: 1) { $0.nodeCount == 0 }
            end = min(end, chunks.count * NodeChunk.size)
        }
        freeList.add(id.rawValue, below: end)
        return block
    }

    private mutating func addSlot() -> UInt32 {
        if end == chunks.count * NodeChunk.size { grow() }
        end += 1
        return UInt32(end - 1)
    }

    /// A large table grows by this many chunks at once. One at a time, each would be allocated among
    /// the buffers of requests, and leave a hole in the heap that is too small for the next.
    private static let maximumGrowth = 32

    /// New chunks have arenas with room for all their nodes, and pass them on when they are full.
    private mutating func grow() {
        var arenas: [ByteBlock] = []
        for index in chunks.indices.suffix(Self.maximumGrowth) where chunks[index].hasSpareRoom {
            let chunk = own(index)
            var arena = change(chunk, at: index) { chunk.repack() }
            if arena.isShared() { retiredBytes &+= arena.count } else { arenas.append(arena) }
        }
        for _ in 0..<min(1 + chunks.count / 16, Self.maximumGrowth) {
            let arena = arenas.popLast() ?? ByteBlock(count: NodeChunk.fullArenaBytes)
            chunks.append(NodeChunk(arena: arena))
        }
    }

    // MARK: Chunks

    /// A chunk that no snapshot shares.
    @inline(__always)
    private mutating func own(_ index: Int) -> NodeChunk {
        if !isKnownUniquelyReferenced(&chunks[index]) { unshare(index) }
        return chunks[index]
    }

    @inline(never)
    private mutating func unshare(_ index: Int) {
        chunks[index] = chunks[index].copy()
        retiredBytes &+= chunks[index].copiedBytes
    }

    /// Makes a change that may move names and data, and keeps the chunk's waste bounded.
    @inline(__always)
    private mutating func change<Result>(_ chunk: NodeChunk, at index: Int, _ body: () -> Result)
        -> Result
    {
        looseCount -= chunk.loose.count
        let result = body()
        if chunk.isWasteful {
            if !chunk.sharesArena {
                _ = chunk.repack()
            } else if !exchange(&chunk.awaitsRepacking, with: true) {
                postponed.append(Int32(index))
            }
        }
        looseCount += chunk.loose.count
        return result
    }

    @inline(never)
    private mutating func repackThinned() {
        // The table may have shrunk since a chunk was listed.
        for index in thinned where index < chunks.count {
            change(own(Int(index)), at: Int(index)) {}
        }
        thinned.removeAllForReuse()
    }

    @inline(__always)
    private mutating func repackPostponed() {
        if let index = postponed.last { repackIfUnshared(Int(index)) }
    }

    @inline(never)
    private mutating func repackIfUnshared(_ index: Int) {
        if index < chunks.count {
            guard isKnownUniquelyReferenced(&chunks[index]), !chunks[index].sharesArena else {
                return
            }
            let chunk = chunks[index]
            change(chunk, at: index) { chunk.awaitsRepacking = false }
        }
        postponed.removeLast()
        if postponed.isEmpty { postponed = [] }
    }

    /// The holes in arenas, and the overhead of small nodes that are not packed. O(nodes).
    var wasteBytes: Int { chunks.reduce(0) { $0 + $1.wasteBytes } }

    func checkInvariants() {
        precondition(thinned.isEmpty && uncounted.change == 0, "the transaction is finished")
        let listed = Set(postponed)
        for (index, chunk) in chunks.enumerated() {
            chunk.checkInvariants()
            precondition(!chunk.awaitsRepacking || listed.contains(Int32(index)), "it is listed")
        }
        precondition(count == chunks.reduce(0) { $0 + $1.nodeCount }, "nodes are counted")
        precondition(looseCount == chunks.reduce(0) { $0 + $1.loose.count }, "so are loose ones")
    }
}
