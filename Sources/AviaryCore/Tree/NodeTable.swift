import AviaryWire
import NIOCore

/// The nodes, in chunks that are copied on write one at a time: a copy of the table is a snapshot.
struct NodeTable: Sendable {
    private static let chunkSize = 64
    private var chunks: ContiguousArray<ContiguousArray<Znode>> = []
    private var freeList = FreeList()
    /// The number of nodes in each chunk.
    private var used: ContiguousArray<UInt8> = []
    private(set) var count = 0
    /// The running total of the chunks and values that were replaced while a snapshot shared them.
    var retiredBytes = 0
    /// See `TreeSnapshot.retaining`.
    var lease: (any AnyObject & Sendable)?

    subscript(id: NodeID) -> Znode {
        _read {
            yield chunks[Int(id.rawValue) / Self.chunkSize][Int(id.rawValue) % Self.chunkSize]
        }
        _modify {
            unshare(chunk: Int(id.rawValue) / Self.chunkSize)
            yield &chunks[Int(id.rawValue) / Self.chunkSize][Int(id.rawValue) % Self.chunkSize]
        }
    }

    @inline(__always)
    private mutating func unshare(chunk: Int) {
        let shared = unsafe chunks[chunk].withUnsafeBufferPointer {
            Int(bitPattern: $0.baseAddress)
        }
        let own = unsafe chunks[chunk].withUnsafeMutableBufferPointer {
            Int(bitPattern: $0.baseAddress)
        }
        if own != shared { retiredBytes &+= Self.chunkSize * MemoryLayout<Znode>.stride }
    }

    /// Reads a node in place. The subscript would copy it, and retain and release its references.
    @inline(__always)
    func read<Value>(_ id: NodeID, _ body: (borrowing Znode) -> Value) -> Value {
        unsafe chunks.withUnsafeBufferPointer { unsafe Self.read(id, in: $0, body) }
    }

    @inline(__always)
    private static func read<Value>(
        _ id: NodeID, in chunks: UnsafeBufferPointer<ContiguousArray<Znode>>,
        _ body: (borrowing Znode) -> Value
    ) -> Value {
        let place = Int(id.rawValue) % chunkSize
        return unsafe chunks[Int(id.rawValue) / chunkSize].withUnsafeBufferPointer { nodes in
            guard let first = nodes.baseAddress, place < nodes.count else {
                preconditionFailure("a node is in the table")
            }
            return unsafe body(first.advanced(by: place).pointee)
        }
    }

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

    mutating func insert(_ node: consuming Znode) -> NodeID {
        count += 1
        if let number = freeList.take(below: end) {
            self[NodeID(number)] = consume node
            used[Int(number) / Self.chunkSize] += 1
            return NodeID(number)
        }
        if chunks.last.map({ $0.count == Self.chunkSize }) ?? true {
            var chunk = ContiguousArray<Znode>()
            chunk.reserveCapacity(Self.chunkSize)
            chunks.append(chunk)
            used.append(0)
        }
        let last = chunks.count - 1
        chunks[last].append(consume node)
        used[last] += 1
        return NodeID(UInt32(end - 1))
    }

    /// The number of slots, including vacant ones.
    var end: Int {
        guard let last = chunks.last else { return 0 }
        return (chunks.count - 1) * Self.chunkSize + last.count
    }

    mutating func remove(_ id: NodeID) -> Znode.Remains {
        let sharedBytes = self[id].sharedByteCount()
        retiredBytes &+= sharedBytes
        let remains = self[id].vacate()
        let chunk = Int(id.rawValue) / Self.chunkSize
        used[chunk] -= 1
        count -= 1
        if used[chunk] == 0 {
            // Keep one empty chunk, or creating and deleting one node would allocate a chunk each
            // time.
            used.cutEnd(keeping: 1) { $0 == 0 }
            chunks.cut(to: used.count)
        }
        freeList.add(id.rawValue, below: end)
        return remains
    }
}
