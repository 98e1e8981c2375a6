package import AviaryCore
import AviarySystem

extension ServerSettings {
    /// The memory that the program needs even without data. A lower limit was probably meant in
    /// another unit, and would make the whole ensemble refuse writes that grow the tree.
    static let minimumMemoryLimitBytes = 32 << 20

    /// The `memoryLimit` setting, or else the limit that the system currently imposes on this
    /// process. Looking up the system's limit reads files.
    package var effectiveMemoryLimit: Int {
        memoryLimitBytes > 0 ? memoryLimitBytes : MemoryLimit.own.bytes
    }

    package var effectiveBudget: MemoryBudget {
        MemoryBudget(limitBytes: effectiveMemoryLimit, self)
    }
}
