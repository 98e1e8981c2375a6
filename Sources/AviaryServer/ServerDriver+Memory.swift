import AviaryConfiguration
import AviaryCore
import AviaryWire
import Logging
import Synchronization

extension ServerDriver {
    /// Passes the current memory limit to the core, and returns it.
    @discardableResult
    func refreshMemoryLimit() -> Int {
        let bytes = state.withLock { $0.core.settings }.effectiveMemoryLimit
        enter { core, effects, _ in core.limitMemory(to: bytes, into: &effects) }
        return bytes
    }

    /// - Parameter wanted: the number of bytes that the refused write would have added.
    func logFullTree(bytes: Int, wanted: Int, _ limit: TreeLimit) {
        let isOwn = state.withLock { $0.core.settings.server } == limit.server
        let owner = isOwn ? "this server" : "server \(limit.server)"
        logger.error(
            """
            the tree has used up its share of the memory limit of \(owner), so writes that add to it \
            are refused; delete nodes, or raise that limit
            """,
            metadata: [
                "treeBytes": "\(bytes)", "writeBytes": "\(wanted)",
                "treeLimitBytes": "\(limit.bytes)",
            ])
    }
}
