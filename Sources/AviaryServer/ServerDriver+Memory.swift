import AviaryConfiguration
import AviaryCore
import AviarySystem
import AviaryWire
import Logging
import Synchronization

extension ServerDriver {
    /// Passes the current memory limit to the core, and returns it.
    @discardableResult
    func refreshMemoryLimit() -> Int {
        let bytes = state.withLock { $0.core.settings }.effectiveMemoryLimit
        measureMemory(limit: bytes)
        return bytes
    }

    /// Measures the memory again once enough has been written to change it. Called by the log thread.
    func noteLogged(byteCount: Int) {
        let limit = memoryGauge.withLock { gauge -> Int? in
            gauge.loggedBytes += byteCount
            return gauge.loggedBytes > gauge.limitBytes / Self.measurementsPerLimit
                ? gauge.limitBytes : nil
        }
        if let limit { measureMemory(limit: limit) }
    }

    private static let measurementsPerLimit = 256

    private func measureMemory(limit: Int) {
        memoryGauge.withLock { $0 = (limit, 0) }
        let used = ownsProcess ? Memory.usedBytes(of: limit) : nil
        enter { core, effects, _ in core.limitMemory(to: limit, usedBytes: used, into: &effects) }
    }

    /// Warns of a tree that this server would not have let grow so far. Call at the start, and
    /// after a snapshot has replaced the tree.
    func reportOversizedTree() {
        let (bytes, limit) = state.withLock {
            ($0.core.tree.memoryBytes, $0.core.memoryBudget.treeBytes)
        }
        guard let limit, bytes > limit else { return }
        logger.warning(
            """
            the tree is larger than its share of the memory limit, so writes that add to it will be refused, \
            except for locks; raise the limit, delete nodes, or set refuseGrowthWhenFull=false
            """, metadata: ["treeBytes": "\(bytes)", "treeLimitBytes": "\(limit)"])
    }

    /// - Parameter wanted: the number of bytes that the refused write would have added.
    func logFullTree(bytes: Int, wanted: Int, _ limit: TreeLimit) {
        let isOwn = state.withLock { $0.core.settings.server } == limit.server
        let owner = isOwn ? "this server" : "server \(limit.server)"
        logger.error(
            """
            the tree has used up its share of the memory limit of \(owner), so writes that add to it \
            are refused; delete nodes, or raise that limit. If the tree is much smaller than that \
            share, the heap is fragmented: restart that server
            """,
            metadata: [
                "treeBytes": "\(bytes)", "writeBytes": "\(wanted)",
                "treeLimitBytes": "\(limit.bytes)",
            ])
    }
}
