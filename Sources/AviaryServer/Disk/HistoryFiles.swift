import AviaryStorage
import AviarySystem
import AviaryWire
import Zab

/// How far the log has been read for one learner.
struct LogCursor: Sendable {
    /// Whether the learner has already been sent a snapshot or a batch. If so, the rest is read
    /// from the log regardless of its size.
    var isStreaming = false
    var position: LogHistory.Position?
}

/// Reads a learner's missing history from the log, concurrently with the threads that write it.
struct HistoryFiles: Sendable {
    let directory: String
    let logDirectory: String

    /// Reads the next batch. The first read returns nil if the whole range exceeds
    /// `snapshotSizeFactor` times the size of the newest snapshot; a snapshot is then sent instead.
    func read(
        _ range: ClosedRange<Zxid>, at cursor: LogCursor, snapshotPart: Double
    ) throws(StorageError) -> LogHistory.Batch? {
        let size = try LogHistory.newestSnapshotSize(in: PosixFiles(reading: directory))
        let limit = max(Int(Double(size) * snapshotPart), Self.minimumByteCount)
        return try LogHistory.read(
            from: range.lowerBound, through: range.upperBound,
            batchBytes: QuorumSettings.defaultBatchByteLimit,
            limitBytes: cursor.isStreaming ? nil : limit, resumingAt: cursor.position,
            in: PosixFiles(reading: logDirectory))
    }

    /// A range of up to this size is always read from the log.
    private static let minimumByteCount = 1 << 20
}
