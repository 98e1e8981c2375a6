/// The policy by which long-lived tables release capacity after a load spike.
@usableFromInline
package enum Capacity {
    /// Capacity below this is kept: a busy server's queues fill and drain many times a second.
    @usableFromInline static let bytesKept = 128 << 10

    /// Whether less than an eighth is used. The remaining elements can double before the table
    /// grows again, so shrinking costs amortised O(1) per removal.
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
