package import AviaryCore
import AviarySystem

extension ServerSettings {
    /// `memoryLimit`, or else the current limit of the cgroup or the machine. Reads files.
    package var effectiveMemoryLimit: Int {
        memoryLimitBytes > 0 ? memoryLimitBytes : MemoryLimit.own.bytes
    }

    package var effectiveBudget: MemoryBudget {
        MemoryBudget(limitBytes: effectiveMemoryLimit, self)
    }
}
