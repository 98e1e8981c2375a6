import AviaryWire
import NIOCore

/// The listings of large parents that are listed repeatedly. Copying one is several times cheaper
/// than visiting the children.
struct ListingCache: Sendable {
    static let minimumChildren = 32

    private struct Entry: Sendable {
        let parent: NodeID
        /// Nil until the parent is listed again, so that one walk over the tree caches nothing.
        var listing: Listing?
        /// Whether the parent was listed since `hand` last passed.
        var isUsed = true

        var byteCount: Int { Self.overheadBytes + (listing?.byteCount ?? 0) }

        /// The fixed cost of an entry: the entry itself, its slot in the index, and an allocation
        /// header.
        static let overheadBytes = 128
    }

    private var entries: ContiguousArray<Entry> = []
    /// Maps a parent to its place in `entries`.
    private var index = HashIndex()
    /// The next candidate for eviction, by the clock algorithm.
    private var hand = 0
    private(set) var byteCount = 0

    var isEmpty: Bool { byteCount == 0 }

    /// Writes the names of a parent's children.
    ///
    /// - Returns: false, with nothing written, if they are not cached.
    func write(of parent: NodeID, to reply: inout ByteBuffer) -> Bool {
        guard let place = place(of: parent), let listing = entries[place].listing else {
            return false
        }
        listing.write(to: &reply)
        return true
    }

    /// Records that a parent was listed, and caches the names if that has happened before.
    ///
    /// - Parameter limitBytes: the size that the cache may grow to.
    mutating func note(_ names: RawSpan, of parent: NodeID, limitBytes: Int) {
        guard let place = place(of: parent) else {
            if byteCount + Entry.overheadBytes > limitBytes { return advanceHand() }
            index.insert(hash: parent.uniqueHash, UInt32(entries.count))
            entries.append(Entry(parent: parent))
            byteCount += Entry.overheadBytes
            return
        }
        entries[place].isUsed = true
        if entries[place].listing?.noteUse() != nil { return }
        let size = Listing.byteCount(for: names)
        if byteCount + size > limitBytes { return advanceHand() }
        entries[place].listing = Listing(names)
        byteCount += size
    }

    mutating func addChild(_ name: RawSpan, to parent: NodeID) {
        guard let place = place(of: parent) else { return }
        byteCount -= entries[place].byteCount
        entries[place].listing?.append(name)
        byteCount += entries[place].byteCount
    }

    mutating func removeChild(
        _ name: RawSpan, from parent: NodeID, before next: NodeID, in nodes: borrowing NodeTable
    ) {
        guard let place = place(of: parent) else { return }
        entries[place].listing?.remove(name, before: next, in: nodes)
        if entries[place].listing?.isWorthKeeping == false { remove(at: place) }
    }

    /// Call when a parent's children have been reordered, from `first` on.
    mutating func rewriteEnd(of parent: NodeID, from first: NodeID, in nodes: borrowing NodeTable) {
        if let place = place(of: parent) {
            entries[place].listing?.rewriteEnd(from: first, in: nodes)
        }
    }

    /// Call when a parent has no children left, since its id may be reused.
    mutating func discard(of parent: NodeID) {
        if let place = place(of: parent) { remove(at: place) }
    }

    mutating func shrink(to limitBytes: Int) {
        while byteCount > limitBytes, !isEmpty { remove(at: entries.count - 1) }
    }

    /// Advances the clock by one entry, and evicts that entry if it is unused. Evicting gradually
    /// prevents thrashing when more parents are listed than fit into the cache.
    private mutating func advanceHand() {
        if isEmpty { return }
        hand = (hand + 1) % entries.count
        if !exchange(&entries[hand].isUsed, with: false) { remove(at: hand) }
    }

    private mutating func remove(at place: Int) {
        let last = entries.count - 1
        byteCount -= entries[place].byteCount
        index.remove(hash: entries[place].parent.uniqueHash, UInt32(place))
        if place != last {
            index.remove(hash: entries[last].parent.uniqueHash, UInt32(last))
            index.insert(hash: entries[last].parent.uniqueHash, UInt32(place))
            entries.swapAt(place, last)
        }
        entries.cut(to: last)
    }

    private func place(of parent: NodeID) -> Int? {
        index.find(hash: parent.uniqueHash) { _ in true }.map { Int($0) }
    }

    func checkInvariants(_ nodes: NodeTable) {
        precondition(index.count == entries.count, "the index has no other parents")
        precondition(byteCount == entries.reduce(0) { $0 + $1.byteCount }, "the bytes are counted")
        for (place, entry) in entries.enumerated() {
            precondition(self.place(of: entry.parent) == place, "an entry is found by its parent")
            precondition(nodes[entry.parent].numChildren > 0, "only a parent has an entry")
            var (cached, names) = (ByteBuffer(), ByteBuffer())
            guard write(of: entry.parent, to: &cached) else { continue }
            nodes.writeNames(from: nodes[entry.parent].firstChild, to: &names)
            precondition(cached == names, "a listing has the children's names, in their order")
        }
    }
}
