import AviaryWire

/// How much the writes that are proposed but not applied add to the tree, and below each quota.
struct OutstandingGrowth: ~Copyable, Sendable {
    struct QuotaGrowth: Sendable {
        var nodes = 0
        var bytes = 0
    }

    private var memory = Backlog<(zxid: Zxid, bytes: Int)>()
    private(set) var memoryBytes = 0
    private var quotas = Backlog<(zxid: Zxid, root: Path, growth: QuotaGrowth)>()
    private var quotaTotals: [Path: (growth: QuotaGrowth, writes: Int)] = [:]

    subscript(root: Path) -> QuotaGrowth { quotaTotals[root]?.growth ?? QuotaGrowth() }

    mutating func add(memoryBytes bytes: Int, by zxid: Zxid) {
        memory.append((zxid: zxid, bytes: bytes))
        memoryBytes += bytes
    }

    mutating func add(_ growth: QuotaGrowth, below root: Path, by zxid: Zxid) {
        quotas.append((zxid: zxid, root: root, growth: growth))
        count(growth, below: root, times: 1)
    }

    /// Drops the writes up to this zxid, which are now in the tree.
    mutating func forget(upTo zxid: Zxid) {
        while let done = memory.popFirst(if: { $0.zxid <= zxid }) { memoryBytes -= done.bytes }
        while let done = quotas.popFirst(if: { $0.zxid <= zxid }) {
            count(done.growth, below: done.root, times: -1)
        }
    }

    /// Drops the operations of the last transaction, which has failed.
    mutating func takeBack(_ zxid: Zxid) {
        while let last = memory.last, last.zxid == zxid {
            memoryBytes -= last.bytes
            memory.removeLast()
        }
        while let last = quotas.last, last.zxid == zxid {
            count(last.growth, below: last.root, times: -1)
            quotas.removeLast()
        }
    }

    private mutating func count(_ growth: QuotaGrowth, below root: Path, times factor: Int) {
        var total = quotaTotals[root] ?? (QuotaGrowth(), 0)
        total.growth.nodes += factor * growth.nodes
        total.growth.bytes += factor * growth.bytes
        total.writes += factor
        quotaTotals[root] = total.writes == 0 ? nil : total
    }
}
