package import Zab

/// Timings of the log and the snapshots since startup or the last `srst`, in milliseconds.
package struct DiskStatistics: Sendable {
    package var syncTimes = Distribution()
    /// Syncs slower than `fsync.warningthresholdms`.
    package var slowSyncs = 0
    /// In milliseconds, since `DiskThreads.probeSyncs` last took it.
    var fastestRecentSync: Int64?
    /// Transactions per sync.
    var batchSizes = Distribution()
    var log = LogQueue()
    var snapshotTimes = Distribution()
    var snapshotErrors = 0
    /// Failed attempts to write the log. Apache exits at the first.
    var logErrors = 0
    var transactionsLoaded = Distribution()
    var recoveryTime = Distribution()
    var snapshotLoadTime = Distribution()
    var logLoadTime = Distribution()

    /// Statistics of the queue of transactions waiting for the log thread.
    struct LogQueue: Sendable {
        var count = 0
        /// The queue's length each time that the thread drained it.
        var sizes = Distribution()
        /// How long the oldest queued transaction had waited at each drain.
        var waits = Distribution()
        /// The duration of each sync. `waitsAndFlushes` also includes the time spent in the queue.
        var flushes = Distribution()
        var waitsAndFlushes = Distribution()
        /// The time from dequeuing until the transactions are durable.
        var work = Distribution()
    }
}
