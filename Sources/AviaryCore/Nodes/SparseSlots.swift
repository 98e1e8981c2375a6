/// Values for some of a chunk's 64 slots, stored without gaps in the order of the slots.
struct SparseSlots<Value: Sendable>: Sendable {
    private var occupied: UInt64 = 0
    private var values: ContiguousArray<Value> = []

    /// This much capacity is always kept, so that a node that comes and goes does not allocate.
    private static var minimumCapacity: Int { max(1, 128 / MemoryLayout<Value>.stride) }

    var count: Int { occupied.nonzeroBitCount }
    var byteCount: Int { count * MemoryLayout<Value>.stride }

    @inline(__always)
    func contains(_ slot: Int) -> Bool { occupied &>> UInt64(truncatingIfNeeded: slot) & 1 != 0 }

    /// - Precondition: the slot has a value.
    subscript(slot: Int) -> Value {
        @inline(__always) _read { yield values[position(of: slot)] }
        @inline(__always) _modify { yield &values[position(of: slot)] }
    }

    mutating func insert(_ value: consuming Value, at slot: Int) {
        precondition(!contains(slot), "a slot has one value")
        if values.count == values.capacity { values.reserveCapacity(idealCapacity) }
        let position = position(of: slot)
        if position == values.count {
            values.append(value)
        } else {
            values.insert(value, at: position)
        }
        occupied |= 1 << UInt64(slot)
    }

    @discardableResult
    mutating func remove(at slot: Int) -> Value {
        precondition(contains(slot), "the slot has a value")
        let value = values.remove(at: position(of: slot))
        occupied &= ~(1 << UInt64(slot))
        if values.capacity > 2 * idealCapacity {
            var smaller = ContiguousArray<Value>()
            smaller.reserveCapacity(idealCapacity)
            smaller += values
            values = smaller
        }
        return value
    }

    private var idealCapacity: Int {
        min(max(Self.minimumCapacity, 2 * values.count), UInt64.bitWidth)
    }

    @inline(__always)
    private func position(of slot: Int) -> Int {
        (occupied & (1 &<< UInt64(truncatingIfNeeded: slot) &- 1)).nonzeroBitCount
    }
}
