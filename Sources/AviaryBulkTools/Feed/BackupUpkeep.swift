import AviaryStorage
import AviarySystem
import AviaryWire
import NIOPosix
import Synchronization

/// Verifies a continuous backup on a thread of its own. If a snapshot is due, it first adds that, and purges.
final class BackupUpkeep: Sendable {
    typealias Outcome = (times: RestorableTimes, scanner: HistoryScanner)

    /// How much of the older files each run reads again, in turn.
    private static let scrubBytes = 256 << 20
    private static let maximumScrubIntervalMilliseconds: Int64 = 600_000
    /// With two, the backup survives damage to its newest snapshot.
    static let minimumSnapshots = 2
    /// Less log than this is not worth a snapshot, however small the tree is.
    private static let minimumLogBytes = 64 << 20
    /// On a small disk, logs are shorter: only whole logs can be deleted.
    private static let logsPerDisk = 32
    private static let maximumIntervalMilliseconds: Int64 = 86_400_000

    /// The new snapshot's; nil if there is none.
    let zxid: Zxid?
    private let outcome = Mutex<Result<Outcome, StorageError>?>(nil)

    static func scrubInterval(keep: Retention) -> Duration {
        .milliseconds(min(keep.milliseconds / 4, maximumScrubIntervalMilliseconds))
    }

    /// Whether the logs since the last snapshot outweigh it, or that snapshot is too old for the backup to
    /// shrink to `keep` in time.
    static func isSnapshotDue(
        logBytes: Int, snapshotBytes: Int, ageMilliseconds: Int64, keep: Retention, diskBytes: Int
    ) -> Bool {
        let interval = min(keep.milliseconds / 4, maximumIntervalMilliseconds)
        return logBytes > max(snapshotBytes, min(minimumLogBytes, diskBytes / logsPerDisk))
            || logBytes > 0 && ageMilliseconds >= interval
    }

    /// - Parameter zxid: the last entry of a closed log.
    init(of directory: String, upTo zxid: Zxid?, keep: Retention, _ scanner: HistoryScanner) {
        self.zxid = zxid
        NIOThreadPool.singleton.submit { _ in
            let result = Result { () throws(StorageError) -> Outcome in
                if let zxid { try Self.compact(directory, upTo: zxid, keep: keep) }
                var scanner = scanner
                scanner.forget(byteCount: Self.scrubBytes)
                let files = try PosixFiles(reading: directory)
                let times = try scanner.scan(snapshots: files, logs: files)
                guard times.latest != nil else {
                    throw StorageError(
                        .corrupt, times.damage.last?.problem ?? "\(directory) has no snapshot")
                }
                return (times, scanner)
            }
            self.outcome.withLock { $0 = result }
        }
    }

    private static func compact(_ directory: String, upTo zxid: Zxid, keep: Retention)
        throws(StorageError)
    {
        var store = try Self.store(in: directory)
        try store.compact(upTo: zxid, .tools)
        Memory.trim()
        // Only age counts here; `BackupSpace` looks after the disk.
        let unlimited = (free: Int.max / 2, size: 0)
        let conditions = Retention.Conditions(
            wallMilliseconds: Clock.wallMilliseconds, snapshotDisk: unlimited, logDisk: unlimited,
            isOneDisk: true)
        try store.purge(keeping: minimumSnapshots, retaining: (keep, conditions))
        try store.removeLogsBeforeSnapshots()
    }

    static func store(in directory: String) throws(StorageError) -> SnapshotStore<PosixFiles> {
        SnapshotStore(
            files: try BackupFolder.open(directory), logFiles: try BackupFolder.open(directory))
    }

    /// Nil while it runs.
    var result: Result<Outcome, StorageError>? { outcome.withLock { $0 } }

    func waitUntilEnded() async {
        while result == nil, !Task.isCancelled { try? await Task.sleep(for: .milliseconds(50)) }
    }
}
