import AviaryWire
import NIOCore

/// The names of a node's children, encoded as in a reply: oldest first, each with a length prefix.
struct Listing: Sendable {
    /// The names are in `start..<end`, with room for new ones behind them.
    private var storage: [UInt8]
    private var start = 0
    private var end: Int
    /// The bytes that deletes have searched since the listing was last used.
    private var searchedBytes = 0

    /// Searching a listing this many times costs about as much as building it again.
    private static let maximumSearches = 2
    /// How many names a search compares for each node that it visits, which is likely a cache miss.
    private static let namesPerSibling = 8

    /// - Parameter headroom: the free bytes that are needed now.
    init(_ names: RawSpan, headroom: Int = 0) {
        let capacity = headroom + Self.byteCount(for: names)
        end = names.byteCount
        storage = []
        storage.reserveCapacity(capacity)
        storage.append(names)
        storage.append(contentsOf: repeatElement(0, count: capacity - end))
    }

    /// The size of a new listing of these names.
    static func byteCount(for names: RawSpan) -> Int { names.byteCount + names.byteCount / 16 }

    var byteCount: Int { storage.count }

    /// False once the listing is mostly empty, or has cost more to patch than its next use saves.
    var isWorthKeeping: Bool {
        end - start >= storage.count / 2 && searchedBytes <= Self.maximumSearches * storage.count
    }

    func write(to reply: inout ByteBuffer) {
        let all = storage.raw
        reply.writeBytes(all.extracting(start..<end))
    }

    mutating func noteUse() { searchedBytes = 0 }

    mutating func append(_ name: RawSpan) {
        let size = JuteFields.byteCount(of: name)
        if end + size > storage.count {
            let old = storage
            self = Listing(old.raw.extracting(start..<end), headroom: size)
        }
        let offset = end
        end += size
        unsafe storage.withUnsafeMutableBytes { all in
            unsafe all.storeBytes(
                of: Int32(name.byteCount).bigEndian, toByteOffset: offset, as: Int32.self)
            let place = unsafe UnsafeMutableRawBufferPointer(rebasing: all[(offset + 4)...])
            unsafe name.withUnsafeBytes { unsafe place.copyMemory(from: $0) }
        }
    }

    /// Replaces the last names with the same ones in their new order: `first` and its later siblings.
    mutating func rewriteEnd(from first: NodeID, in nodes: borrowing NodeTable) {
        var names = ByteBuffer()
        nodes.writeNames(from: first, to: &names)
        storage.replaceSubrange(end - names.readableBytes..<end, with: names.readableBytesView)
    }

    /// Removes a name, in time proportional to its distance from the nearer end.
    ///
    /// - Parameter next: the node's next sibling.
    /// - Precondition: the name is listed.
    mutating func remove(_ name: RawSpan, before next: NodeID, in nodes: borrowing NodeTable) {
        let size = JuteFields.byteCount(of: name)
        let (offset, searched) = find(name, before: next, in: nodes)
        searchedBytes += searched
        let (older, newer) = (start..<offset, offset + size..<end)
        if older.count < newer.count {
            start += size
            move(older, to: start)
        } else {
            end -= size
            move(newer, to: offset)
        }
    }

    private mutating func move(_ names: Range<Int>, to offset: Int) {
        unsafe storage.withUnsafeMutableBytes { all in
            let place = unsafe UnsafeMutableRawBufferPointer(rebasing: all[offset...])
            unsafe place.copyMemory(from: UnsafeRawBufferPointer(rebasing: all[names]))
        }
    }

    /// Searches from both ends in turn. The names cannot be read backwards, so the distance from
    /// the end is the size of the later siblings' names.
    private func find(_ name: RawSpan, before next: NodeID, in nodes: borrowing NodeTable) -> (
        offset: Int, searchedBytes: Int
    ) {
        let all = storage.raw
        var (front, back, sibling) = (start, end - JuteFields.byteCount(of: name), next)
        while sibling != .none {
            for _ in 0..<Self.namesPerSibling {
                let length = unsafe all.unsafeLoadUnaligned(fromByteOffset: front, as: Int32.self)
                let end = front + 4 + Int(length.bigEndian)
                if all.extracting(front + 4..<end).isEqual(to: name) {
                    return (front, front - start)
                }
                front = end
            }
            back -= nodes.read(sibling) { JuteFields.byteCount(of: $0.name) }
            sibling = nodes[sibling].nextSibling
        }
        return (back, front - start)
    }
}
