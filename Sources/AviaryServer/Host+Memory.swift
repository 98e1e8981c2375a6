import AviaryConfiguration
import AviaryCore
import Synchronization

extension Host {
    /// Passes the current memory limit to the core, and returns it.
    @discardableResult
    func refreshMemoryLimit() -> Int {
        let bytes = state.withLock { $0.core.settings }.effectiveMemoryLimit
        enter { core, effects, _ in core.limitMemory(to: bytes, into: &effects) }
        return bytes
    }
}
