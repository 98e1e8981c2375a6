package import AviaryCore
import AviarySystem

extension ServerSettings {
    /// The program itself needs about this much. A lower value was meant in another unit, and would
    /// stop the growth of the whole ensemble's tree.
    static let minimumMemoryLimitBytes = 32 << 20

    /// `memoryLimit`, or else the current `MemoryLimit`. Reads files.
    package var effectiveMemoryLimit: Int {
        memoryLimitBytes > 0 ? memoryLimitBytes : MemoryLimit.own.bytes
    }

    package var effectiveBudget: MemoryBudget {
        MemoryBudget(limitBytes: effectiveMemoryLimit, self)
    }
}
