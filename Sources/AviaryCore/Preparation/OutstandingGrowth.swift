import AviaryWire

/// The growth that proposed but unapplied writes will cause, in the whole tree and under each
/// quota.
struct OutstandingGrowth: ~Copyable, Sendable {
    struct QuotaGrowth: Sendable {
        var nodes = 0
        var bytes = 0
    }

    private struct Total: Sendable {
        let root: QuotaTable.Root
        var growth = QuotaGrowth()
        var writes = 0
    }

    private var memory = Backlog<(zxid: Zxid, bytes: Int)>()
    private(set) var memoryBytes = 0
    private var quotas = Backlog<(zxid: Zxid, slot: Int, growth: QuotaGrowth)>()
    /// The quotas that have outstanding writes. They are identified by their root paths, because a
    /// quota may be removed and set again meanwhile.
    private var totals: [Total] = []
    private var freeSlots: [Int] = []
    /// Maps a root to its slot in `totals`.
    private var index = HashIndex()

    subscript(root: QuotaTable.Root) -> QuotaGrowth {
        slot(of: root).map { totals[$0].growth } ?? QuotaGrowth()
    }

    mutating func add(memoryBytes bytes: Int, by zxid: Zxid) {
        memory.append((zxid: zxid, bytes: bytes))
        memoryBytes += bytes
    }

    mutating func add(_ growth: QuotaGrowth, below root: QuotaTable.Root, by zxid: Zxid) {
        let slot = slot(of: root) ?? addTotal(for: root)
        quotas.append((zxid: zxid, slot: slot, growth: growth))
        count(growth, in: slot, times: 1)
    }

    /// Drops the writes up to this zxid, which are now in the tree.
    mutating func forget(upTo zxid: Zxid) {
        while let done = memory.popFirst(if: { $0.zxid <= zxid }) { memoryBytes -= done.bytes }
        while let done = quotas.popFirst(if: { $0.zxid <= zxid }) {
            count(done.growth, in: done.slot, times: -1)
        }
    }

    /// Drops the operations of the last transaction, which has failed.
    mutating func takeBack(_ zxid: Zxid) {
        while let last = memory.last, last.zxid == zxid {
            memoryBytes -= last.bytes
            memory.removeLast()
        }
        while let last = quotas.last, last.zxid == zxid {
            count(last.growth, in: last.slot, times: -1)
            quotas.removeLast()
        }
    }

    private func slot(of root: QuotaTable.Root) -> Int? {
        index.find(hash: root.hash) { totals[Int($0)].root.path == root.path }.map { Int($0) }
    }

    private mutating func addTotal(for root: QuotaTable.Root) -> Int {
        let slot = freeSlots.popLast() ?? totals.count
        if slot == totals.count {
            totals.append(Total(root: root))
        } else {
            totals[slot] = Total(root: root)
        }
        index.insert(hash: root.hash, UInt32(slot))
        return slot
    }

    private mutating func count(_ growth: QuotaGrowth, in slot: Int, times factor: Int) {
        totals[slot].growth.nodes += factor * growth.nodes
        totals[slot].growth.bytes += factor * growth.bytes
        totals[slot].writes += factor
        if totals[slot].writes > 0 { return }
        index.remove(hash: totals[slot].root.hash, UInt32(slot))
        freeSlots.append(slot)
    }
}
