/// An open-addressing table from a 32-bit hash to a 32-bit id. It stores no keys: the caller
/// decides whether an id matches.
///
/// A large index is sharded by the top bits of the hash. Each shard grows on its own, so no
/// insertion has to rehash millions of entries.
package struct HashIndex: Sendable {
    private var parts = [Part(bits: 0)]
    /// The number of hash bits that select the shard.
    private var bits: UInt64 = 0
    package private(set) var count = 0
    /// The number of slots over all shards.
    private(set) var slotCount = Part.smallestSize

    private static let bitsOfLarge: UInt64 = 8
    /// An index with more entries is sharded.
    private static let largestWhole = 8192

    /// The memory used by one entry, including its share of the free slots.
    static let bytesPerEntry = 12

    package init() {}

    /// Builds an index of consecutive ids, one shard at a time. Inserting the ids individually
    /// would cause a cache miss per id, and move each entry about five times as the shards grow.
    ///
    /// - Parameter haveSameKey: called for two ids with the same hash.
    /// - Returns: nil if two ids have the same key.
    init?(hashes: [UInt32], firstID: UInt32, haveSameKey: (UInt32, UInt32) -> Bool) {
        bits = hashes.count > Self.largestWhole ? Self.bitsOfLarge : 0
        count = hashes.count
        var sizes = [Int](repeating: 0, count: 1 << Int(bits))
        for hash in hashes { sizes[part(of: hash)] += 1 }
        var entries = [[UInt64]](repeating: [], count: sizes.count)
        for (part, size) in sizes.enumerated() { entries[part].reserveCapacity(size) }
        for (offset, hash) in hashes.enumerated() {
            entries[part(of: hash)].append(Part.slot(hash, firstID + UInt32(offset)))
        }
        parts = []
        slotCount = 0
        for number in entries.indices {
            let own = exchange(&entries[number], with: [])
            guard let part = Part(bits: bits, own, haveSameKey) else { return nil }
            slotCount += part.slots.count
            parts.append(part)
        }
    }

    @inline(__always)
    private func part(of hash: UInt32) -> Int { Int((UInt64(hash) &<< bits) &>> 32) }

    @inline(__always)
    package func find(hash: UInt32, where matches: (UInt32) -> Bool) -> UInt32? {
        // Access the shard in place: subscripting the array would retain and release it.
        unsafe parts.withUnsafeBufferPointer { parts in
            unsafe parts[part(of: hash)].find(hash, where: matches)
        }
    }

    /// The contents of the slot at which the search for a hash begins; for prefetching.
    @inline(__always)
    func homeSlot(of hash: UInt32) -> UInt64 {
        unsafe parts.withUnsafeBufferPointer { unsafe $0[part(of: hash)].homeSlot(of: hash) }
    }

    /// - Precondition: no matching id is present.
    package mutating func insert(hash: UInt32, _ number: UInt32) {
        if count == Self.largestWhole && bits == 0 { divide() }
        let part = part(of: hash)
        slotCount += parts[part].insert(Part.slot(hash, number))
        count += 1
    }

    /// - Precondition: the id is present under this hash.
    package mutating func remove(hash: UInt32, _ number: UInt32) {
        let part = part(of: hash)
        parts[part].remove(Part.slot(hash, number))
        count -= 1
        if Capacity.isSpare(slotCount, for: count, of: MemoryLayout<UInt64>.stride) {
            slotCount += parts[part].releaseSpareCapacity()
        }
    }

    private mutating func divide() {
        bits = Self.bitsOfLarge
        let whole = parts[0]
        parts = [Part](repeating: Part(bits: bits), count: 1 << Int(bits))
        slotCount = parts.count * Part.smallestSize
        for slot in whole.slots where slot != 0 {
            slotCount += parts[part(of: Part.hash(of: slot))].insert(slot)
        }
    }
}

/// A shard: the entries whose hashes share a prefix.
private struct Part: Sendable {
    /// Each slot holds the hash in its high half and the id plus one in its low half; 0 marks a
    /// free slot.
    private(set) var slots = [UInt64](repeating: 0, count: smallestSize)
    private var count = 0
    /// The length, in bits, of the prefix that all hashes in this shard share.
    private let bits: UInt64

    static let smallestSize = 16
    /// Smaller shards double, since each array that they give up leaves a hole in the heap.
    private static let doublingSize = 1024

    init(bits: UInt64) {
        self.bits = bits
    }

    /// A shard that is 70% full; nil if two entries have the same key.
    init?(bits: UInt64, _ entries: [UInt64], _ haveSameKey: (UInt32, UInt32) -> Bool) {
        self.bits = bits
        count = entries.count
        slots = [UInt64](repeating: 0, count: max(Self.smallestSize, count * 10 / 7 + 1))
        for entry in entries {
            var position = home(of: Self.hash(of: entry))
            while slots[position] != 0 {
                if Self.hash(of: slots[position]) == Self.hash(of: entry),
                    haveSameKey(Self.number(of: slots[position]), Self.number(of: entry))
                {
                    return nil
                }
                position = self.position(after: position)
            }
            slots[position] = entry
        }
    }

    @inline(__always)
    static func slot(_ hash: UInt32, _ number: UInt32) -> UInt64 {
        UInt64(hash) << 32 | UInt64(number + 1)
    }

    static func hash(of slot: UInt64) -> UInt32 { UInt32(truncatingIfNeeded: slot >> 32) }

    static func number(of slot: UInt64) -> UInt32 { UInt32(truncatingIfNeeded: slot) &- 1 }

    /// A hash's home slot, proportional to its value. Slots are therefore roughly in hash order,
    /// and a resize fills the new array sequentially.
    @inline(__always)
    private func home(of hash: UInt32) -> Int {
        let others = UInt32(truncatingIfNeeded: UInt64(hash) &<< bits)
        return Int(truncatingIfNeeded: (UInt64(others) &* UInt64(slots.count)) &>> 32)
    }

    @inline(__always)
    private func position(after position: Int) -> Int {
        position + 1 == slots.count ? 0 : position + 1
    }

    private func distance(from first: Int, to second: Int) -> Int {
        second >= first ? second - first : second - first + slots.count
    }

    @inline(__always)
    func find(_ hash: UInt32, where matches: (UInt32) -> Bool) -> UInt32? {
        var position = home(of: hash)
        while true {
            let slot = slots[position]
            if slot == 0 { return nil }
            let number = Self.number(of: slot)
            if Self.hash(of: slot) == hash && matches(number) { return number }
            position = self.position(after: position)
        }
    }

    @inline(__always)
    func homeSlot(of hash: UInt32) -> UInt64 { slots[home(of: hash)] }

    /// - Returns: the number of slots added.
    mutating func insert(_ slot: UInt64) -> Int {
        let before = slots.count
        if (count + 1) * 4 > before * 3 {
            resize(to: before + (before < Self.doublingSize ? before : before / 4))
        }
        place(slot)
        count += 1
        return slots.count - before
    }

    mutating func remove(_ wanted: UInt64) {
        var position = home(of: Self.hash(of: wanted))
        while slots[position] != wanted {
            precondition(slots[position] != 0, "the number is not in the index")
            position = self.position(after: position)
        }
        closeGap(at: position)
        count -= 1
    }

    /// - Returns: the change in the number of slots, zero or negative.
    mutating func releaseSpareCapacity() -> Int {
        let before = slots.count
        if count < before / 8 { resize(to: max(Self.smallestSize, before / 4)) }
        return slots.count - before
    }

    /// Moves later entries of the run back, so that no tombstone is needed.
    private mutating func closeGap(at position: Int) {
        var gap = position
        var next = self.position(after: gap)
        while slots[next] != 0 {
            let home = home(of: Self.hash(of: slots[next]))
            if distance(from: home, to: next) >= distance(from: gap, to: next) {
                slots[gap] = slots[next]
                gap = next
            }
            next = self.position(after: next)
        }
        slots[gap] = 0
    }

    private mutating func resize(to newSize: Int) {
        let old = slots
        slots = [UInt64](repeating: 0, count: newSize)
        for slot in old where slot != 0 { place(slot) }
    }

    private mutating func place(_ slot: UInt64) {
        var position = home(of: Self.hash(of: slot))
        while slots[position] != 0 { position = self.position(after: position) }
        slots[position] = slot
    }
}

/// A keyed hash of bytes; the seed keeps clients from choosing paths that collide.
package struct ByteHasher: Sendable {
    let seed: UInt64

    package init(seed: UInt64) {
        self.seed = seed | 1
    }

    package func hash(_ bytes: RawSpan) -> UInt32 {
        let count = bytes.byteCount
        var state = seed ^ UInt64(truncatingIfNeeded: count)
        // A second lane halves the chain of dependent multiplications.
        var second = seed
        var offset = 0
        while offset <= count - 16 {
            state = mix(state ^ word(of: bytes, at: offset))
            second = mix(second ^ word(of: bytes, at: offset &+ 8))
            offset &+= 16
        }
        if offset + 8 <= count {
            state = mix(state ^ word(of: bytes, at: offset))
            offset += 8
        }
        var tail: UInt64 = 0
        if count >= 8, offset < count {
            // Load the last eight bytes, although some of them were already hashed.
            tail = word(of: bytes, at: count - 8)
            offset = count
        }
        while offset < count {
            let byte = unsafe bytes.unsafeLoad(fromByteOffset: offset, as: UInt8.self)
            tail = tail << 8 | UInt64(byte)
            offset += 1
        }
        state = mix(mix(state ^ tail) ^ second)
        return UInt32(truncatingIfNeeded: state ^ state >> 32)
    }

    /// - Precondition: the span has a whole word at the offset. Checking that again would take as
    ///   many instructions as the hash.
    private func word(of bytes: RawSpan, at offset: Int) -> UInt64 {
        unsafe bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: offset, as: UInt64.self)
    }

    /// Multiplies into 128 bits and folds the halves.
    private func mix(_ value: UInt64) -> UInt64 {
        let product = value.multipliedFullWidth(by: 0x9E37_79B9_7F4A_7C15 ^ (seed << 1))
        return product.high ^ product.low
    }
}
