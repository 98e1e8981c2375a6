/// A free list of table indices, which are reused before the table grows. The table may be
/// truncated in the meantime.
struct FreeList: Sendable {
    private var numbers: [UInt32] = []

    /// - Parameter end: the table's size, which may grow only after this has returned nil.
    mutating func take(below end: Int) -> UInt32? {
        while let number = numbers.popLast() {
            // Skip indices beyond the end, which were truncated. They cannot become valid again,
            // because the table grows only once this list is empty.
            if number < end { return number }
        }
        return nil
    }

    mutating func add(_ number: UInt32, below end: Int) {
        if number < end { numbers.append(number) }
        if Capacity.isSpare(numbers.count, for: end, of: MemoryLayout<UInt32>.stride) {
            numbers = numbers.filter { $0 < end }
        }
    }
}

extension ContiguousArray {
    /// Removes trailing vacant elements, leaving up to `kept` of them. Amortised O(1) if `kept` is
    /// always 0.
    mutating func cutEnd(keeping kept: Int = 0, while isVacant: (Element) -> Bool) {
        var end = count
        while end > 0 && isVacant(self[end - 1]) { end -= 1 }
        cut(to: end + kept)
    }

    mutating func cut(to end: Int) {
        if end >= count { return }
        if Capacity.isSpare(capacity, for: end, of: MemoryLayout<Element>.stride) {
            var smaller = ContiguousArray()
            smaller.reserveCapacity(2 * end)
            smaller.append(contentsOf: self[..<end])
            self = smaller
        } else {
            removeLast(count - end)
        }
    }
}
