/// What a server's memory is used for, in bytes.
package struct MemoryUse: Hashable, Sendable {
    /// The measured memory of the process; nil if it also belongs to an application.
    var process: Int?
    package var sockets = SocketUse()
    package var tree = 0
    /// The part of `tree` that is charged, but not used.
    var treeSavings = 0
    package var caches = 0
    package var buffers = 0
    package var connections = 0
    /// How much the connections can grow without a lease. Some may have done so already.
    var connectionGrowth = 0
    package var watches = 0
    var oldTreesByReader: [OldTree.Reader: Int] = [:]

    package var oldTrees: Int { oldTreesByReader.values.reduce(0, +) }

    /// All that counts against the limit.
    package var total: Int { (process ?? 0) + sockets.totalBytes }

    /// What this member holds for its own clients and readers, apart from buffers and caches.
    var held: Int { connections + watches + oldTrees }
    var releasable: Int { held + caches + buffers }

    /// The measurement minus all estimates.
    var residue: Int { (process ?? 0) - (tree - treeSavings) - releasable }

    /// The program itself, recent transactions, the queues to other members, and holes in the heap.
    package var unexplained: Int { max(0, residue) }
}

extension ServerCore {
    package func memoryUse(
        processBytes: Int?, sockets: SocketUse = SocketUse(), oldTrees: [OldTree]
    ) -> MemoryUse {
        MemoryUse(
            process: processBytes, sockets: sockets, tree: tree.memoryBytes,
            treeSavings: tree.savedBytes,
            caches: tree.cacheBytes,
            buffers: bufferedBytes, connections: connections.fixedBytes,
            connectionGrowth: connections.growthBytes, watches: database.watches.memory.byteCount,
            oldTreesByReader: OldTree.byteCounts(of: oldTrees, beside: tree))
    }
}
