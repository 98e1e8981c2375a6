import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryWire
import Zab

/// How far the log has been read for one learner.
struct CatchUpCursor: Sendable {
    /// Whether the learner holds clients, or has been sent a snapshot or a batch. If so, the
    /// remaining transactions are read from the log regardless of their size.
    var isStreaming = false
    var position: LogHistory.Position?
    /// The read in progress, between two of its steps.
    var scan: LogHistory.Scan?
}

/// Reads a learner's missing history from the log, concurrently with the threads that write it.
struct CatchUpReader: Sendable {
    let logDirectory: String

    /// Takes one step towards the next batch. There is no first batch if the whole range exceeds
    /// `limitBytes`; a snapshot is then sent instead.
    func read(
        _ range: ClosedRange<Zxid>, at cursor: CatchUpCursor, limitBytes: Int
    ) throws(StorageError) -> LogHistory.Step {
        let files = try PosixFiles(reading: logDirectory)
        if let scan = cursor.scan { return try scan.step(in: files) }
        return try LogHistory.Scan(
            range, batchBytes: QuorumSettings.defaultBatchByteLimit,
            limitBytes: cursor.isStreaming ? nil : limitBytes, resumingAt: cursor.position,
            in: files
        ).step(in: files)
    }

    /// The maximum number of log bytes to send to a learner; above this, a snapshot of the tree is
    /// sent instead.
    ///
    /// Deviation: ZooKeeper applies `snapshotSizeFactor` to the newest snapshot file, which may be
    /// far smaller than the tree that would be sent.
    static func limit(
        for tree: borrowing DataTree, snapshotSizeFactor: Double, retainsHistory: Bool
    ) -> Int {
        let size = tree.approximateDataSize + tree.nodeCount * bytesPerNode
        return max(
            Int(min(Double(size) * snapshotSizeFactor, Double(Int.max / 2))),
            retainsHistory ? retainingByteCount : minimumByteCount)
    }

    /// The bytes that a snapshot stores besides a node's path and data.
    private static let bytesPerNode = 76
    /// The minimum limit: a range of up to this size is always sent from the log.
    private static let minimumByteCount = 1 << 20
    /// The same with a `Retention`, since a snapshot leaves a hole in the learner's history.
    private static let retainingByteCount = 1 << 30
}
