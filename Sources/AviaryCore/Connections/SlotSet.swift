/// A set of connection slots, so that periodic work need not visit the idle connections.
struct SlotSet: Sendable {
    private var words: ContiguousArray<UInt64> = []

    @inline(__always)
    mutating func insert(_ slot: UInt32) {
        let index = Int(slot) / UInt64.bitWidth
        while words.count <= index { words.append(0) }
        words[index] |= 1 &<< UInt64(slot)
    }

    /// Empties the set, and returns its slots below `end` in ascending order.
    mutating func take(below end: Int) -> [UInt32] {
        var slots: [UInt32] = []
        for index in words.indices {
            var word = exchange(&words[index], with: 0)
            while word != 0 {
                let slot = index * UInt64.bitWidth + word.trailingZeroBitCount
                if slot < end { slots.append(UInt32(slot)) }
                word &= word - 1
            }
        }
        return slots
    }
}
