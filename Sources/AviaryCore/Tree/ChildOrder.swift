import AviaryWire

/// Children are listed by `czxid` and then by name, so members with the same tree give the same
/// reply. A new child is appended, which is usually in order. This type remembers the parents for
/// which it was not, until their children are sorted.
struct ChildOrder: Sendable {
    /// The lowest `czxid` that was appended out of order, by parent. Older children are sorted.
    private var starts: [NodeID: Zxid] = [:]
    /// The highest `czxid` that such a child was appended behind. A fuzzy snapshot has nodes of
    /// later transactions, and sorting those again for each one before them would be quadratic.
    private var due = Zxid.zero

    var isSorted: Bool { starts.isEmpty }

    func isDue(at zxid: Zxid) -> Bool { !isSorted && due <= zxid }

    /// Notes that a parent's children from the start of `range` on are out of order.
    mutating func note(_ range: ClosedRange<Zxid>, of parent: NodeID) {
        if range.lowerBound < starts[parent] ?? Zxid(.max) { starts[parent] = range.lowerBound }
        due = max(due, range.upperBound)
    }

    /// Call when a parent has lost its last child, since its id may be reused.
    mutating func forget(_ parent: NodeID) {
        if !isSorted { starts[parent] = nil }
    }

    mutating func restore(in nodes: inout NodeTable, _ listings: inout ListingCache) {
        for (parent, start) in starts {
            let first = nodes.sortChildren(of: parent, from: start)
            listings.rewriteEnd(of: parent, from: first, in: nodes)
        }
        self = ChildOrder()
    }
}

extension NodeTable {
    private struct SortKey {
        /// The `czxid`, or eight bytes of the name among nodes with the same `czxid`.
        var value: Int64
        let id: NodeID
    }

    /// Whether a node is listed after its sibling.
    @inline(__always)
    func isOrdered(_ id: NodeID, after sibling: NodeID) -> Bool {
        let (own, other) = (self[id].czxid, self[sibling].czxid)
        return own == other ? !name(of: id, precedesThatOf: sibling) : own > other
    }

    private func name(of id: NodeID, precedesThatOf sibling: NodeID) -> Bool {
        let (own, other) = (self[id], self[sibling])
        let (left, right) = (own.name, other.name)
        var offset = 0
        while offset < max(left.byteCount, right.byteCount) {
            let (one, another) = (left.word(at: offset), right.word(at: offset))
            if one != another { return one < another }
            offset += 8
        }
        return false
    }

    /// Sorts the children at the end of a parent's list whose `czxid` is at least `start`.
    ///
    /// - Returns: the first of them; `none` if there are none.
    @discardableResult
    mutating func sortChildren(of parent: NodeID, from start: Zxid) -> NodeID {
        var first = self[parent].firstChild
        var keys: [SortKey] = []
        var previous = self[first].previousSibling
        while previous != .none {
            let (czxid, before) = read(previous) { ($0.czxid, $0.previousSibling) }
            if czxid < start { break }
            keys.append(SortKey(value: czxid.rawValue, id: previous))
            previous = previous == first ? .none : before
        }
        // A multi may have deleted the children that it created.
        if keys.isEmpty { return .none }
        keys.reverse()
        sort(&keys)
        if previous == .none {
            first = keys[0].id
        } else {
            self[record: previous].nextSibling = keys[0].id
        }
        for index in keys.indices {
            self[record: keys[index].id].link(
                after: previous, before: index + 1 < keys.count ? keys[index + 1].id : .none)
            previous = keys[index].id
        }
        self[record: first].previousSibling = previous
        self[extras: parent].firstChild = first
        return keys[0].id
    }

    /// Sorts by `czxid`, and then each run of ties by the next word of the names. Comparing
    /// integers is several times faster than following two nodes to their names.
    private func sort(_ keys: inout [SortKey]) {
        var runs = [(range: keys.indices, nameOffset: 0)]
        while let (range, offset) = runs.popLast() {
            Self.sortByValue(&keys, range)
            var start = range.lowerBound
            while start < range.upperBound {
                var end = start + 1
                while end < range.upperBound, keys[end].value == keys[start].value { end += 1 }
                if end - start > 1, loadWords(at: offset, into: &keys, start..<end) {
                    runs.append((start..<end, offset + 8))
                }
                start = end
            }
        }
    }

    /// A radix sort from the highest bits that differ. Comparisons of random keys would mostly
    /// mispredict their branches.
    private static func sortByValue(_ keys: inout [SortKey], _ range: Range<Int>) {
        guard range.count > 24 else {
            for var index in range.dropFirst() {
                while index > range.lowerBound, keys[index].value < keys[index - 1].value {
                    keys.swapAt(index, index - 1)
                    index -= 1
                }
            }
            return
        }
        let (unsorted, sample) = (Array(keys[range]), keys[range.lowerBound].value)
        let differences = unsorted.reduce(0) { $0 | ($1.value ^ sample) }
        if differences == 0 { return }
        let width = min(11, Int.bitWidth - range.count.leadingZeroBitCount)
        let shift = max(0, Int64.bitWidth - differences.leadingZeroBitCount - width)
        func digit(_ key: SortKey) -> Int { (Int(key.value ^ .min) &>> shift) & (1 &<< width - 1) }
        var ends = [Int](repeating: 0, count: 1 << width)
        for key in unsorted { ends[digit(key)] += 1 }
        var start = range.lowerBound
        for index in ends.indices { start += exchange(&ends[index], with: start) }
        for key in unsorted {
            keys[ends[digit(key)]] = key
            ends[digit(key)] += 1
        }
        start = range.lowerBound
        for end in ends {
            if end - start > 1 { sortByValue(&keys, start..<end) }
            start = end
        }
    }

    /// - Returns: false if all the names end before `offset`.
    private func loadWords(at offset: Int, into keys: inout [SortKey], _ range: Range<Int>) -> Bool
    {
        var hasMore = false
        for index in range {
            let node = self[keys[index].id]
            keys[index].value = node.name.word(at: offset)
            if node.nameLength > offset { hasMore = true }
        }
        return hasMore
    }
}

extension RawSpan {
    /// Eight bytes, padded with zeros, as a number that compares as they do.
    @inline(__always)
    fileprivate func word(at offset: Int) -> Int64 {
        var word: Int64 = 0
        if offset + 8 <= byteCount {
            word = unsafe unsafeLoadUnaligned(fromByteOffset: offset, as: Int64.self).bigEndian
        } else if offset < byteCount {
            for index in offset..<byteCount { word = word &<< 8 | Int64(byte(at: index)) }
            word &<<= Int64(8 * (offset + 8 - byteCount))
        }
        return word ^ .min
    }
}
