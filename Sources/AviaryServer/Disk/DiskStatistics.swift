package import Zab

/// What the log and the snapshots took since the start or the last `srst`; times in milliseconds.
package struct DiskStatistics: Sendable {
    package var syncTimes = Distribution()
    /// Those above `fsync.warningthresholdms`.
    package var slowSyncs = 0
    /// Transactions of one sync.
    var batchSizes = Distribution()
    var log = LogQueue()
    var snapshotTimes = Distribution()
    var snapshotErrors = 0
    var transactionsLoaded = Distribution()
    var recoveryTime = Distribution()
    var snapshotLoadTime = Distribution()
    var logLoadTime = Distribution()

    /// The transactions that wait for the log thread.
    struct LogQueue: Sendable {
        var count = 0
        /// How many there were each time that the thread came for more.
        var sizes = Distribution()
        /// How long the first of them had waited.
        var waits = Distribution()
        /// What a sync took, and both together.
        var flushes = Distribution()
        var waitsAndFlushes = Distribution()
        /// From taking them to their being durable.
        var work = Distribution()
    }
}
