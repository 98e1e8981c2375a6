import AviaryCore
import AviarySystem
import Logging
import NIOCore
import Synchronization

/// Warns well before the memory limit is reached, because nodes that change during a snapshot are
/// copied, which can double the memory in use.
struct MemoryWarning: Sendable {
    /// The first warning threshold. The doctor's `memory` check and docs/alerts.yml use the same
    /// value.
    private static let firstPercent = 60
    private static let stepPercent = 10

    private var nextPercent = firstPercent

    static func start(on loop: any EventLoop, _ driver: ServerDriver) {
        let logger = driver.logger
        let warning = Mutex(MemoryWarning())
        loop.scheduleRepeatedTask(initialDelay: .zero, delay: .seconds(Memory.intervalSeconds)) {
            _ in
            let limit = driver.refreshMemoryLimit()
            let used = driver.memoryUse.total
            guard warning.withLock({ $0.isDue(percent: used * 100 / max(1, limit)) }) else {
                return
            }
            let resident = Memory.processBytes?.resident ?? 0
            logger.warning(
                "memory use is approaching the limit; aviary doctor shows what holds it",
                metadata: [
                    "usedMiB": "\(used >> 20)", "residentMiB": "\(resident >> 20)",
                    "limitMiB": "\(limit >> 20)",
                ])
        }
    }

    /// Returns true each time memory use crosses another threshold; the thresholds are
    /// `stepPercent` apart. They reset when use falls one step below the first threshold.
    mutating func isDue(percent: Int) -> Bool {
        if percent < Self.firstPercent - Self.stepPercent { nextPercent = Self.firstPercent }
        guard percent >= nextPercent else { return false }
        nextPercent = percent - percent % Self.stepPercent + Self.stepPercent
        return true
    }
}
