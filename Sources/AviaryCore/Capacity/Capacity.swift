/// The policy by which long-lived tables release capacity after a load spike.
@usableFromInline
package enum Capacity {
    /// A table that has allocated at most this many bytes is never shrunk. A busy server's queues
    /// fill and drain many times a second, and would otherwise be reallocated each time.
    @usableFromInline static let bytesKept = 128 << 10

    /// Whether a table should shrink: it exceeds `bytesKept` and is less than one-eighth full. A
    /// shrunk table has room for twice its elements, so shrinking costs amortised O(1) per removal.
    @inlinable
    static func isSpare(_ capacity: Int, for count: Int, of stride: Int) -> Bool {
        capacity * stride > bytesKept && count < capacity / 8
    }
}

extension Dictionary {
    /// Shrinks the dictionary if it is mostly empty. Call after a removal.
    @inlinable
    package mutating func releaseSpareCapacity() {
        let stride = MemoryLayout<Key>.stride + MemoryLayout<Value>.stride
        guard Capacity.isSpare(capacity, for: count, of: stride) else { return }
        var smaller = Self(minimumCapacity: 2 * count)
        for (key, value) in self { smaller[key] = value }
        self = smaller
    }
}

extension Array {
    /// Removes all elements, and keeps the capacity unless the array was unusually large.
    @inlinable
    package mutating func removeAllForReuse() {
        let isLarge = count * MemoryLayout<Element>.stride > Capacity.bytesKept
        removeAll(keepingCapacity: !isLarge)
    }
}
