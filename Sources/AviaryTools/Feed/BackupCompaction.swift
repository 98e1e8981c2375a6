import AviaryStorage
import AviarySystem
import AviaryWire
import NIOPosix
import Synchronization

/// Adds a snapshot to a continuous backup and purges its old files, on a thread of its own.
final class BackupCompaction: Sendable {
    /// With two, the backup survives damage to its newest snapshot.
    static let minimumSnapshots = 2
    /// Less log than this is not worth a snapshot, however small the tree is.
    private static let minimumLogBytes = 64 << 20
    /// On a small disk, logs are shorter: only whole logs can be deleted.
    private static let logsPerDisk = 32
    private static let maximumIntervalMilliseconds: Int64 = 86_400_000

    let zxid: Zxid
    private let outcome = Mutex<Result<Bool, StorageError>?>(nil)

    /// Whether the logs since the last snapshot outweigh it, or that snapshot is too old for the backup to
    /// shrink to `keep` in time.
    static func isDue(
        logBytes: Int, snapshotBytes: Int, ageMilliseconds: Int64, keep: Retention, diskBytes: Int
    ) -> Bool {
        let interval = min(keep.milliseconds / 4, maximumIntervalMilliseconds)
        return logBytes > max(snapshotBytes, min(minimumLogBytes, diskBytes / logsPerDisk))
            || logBytes > 0 && ageMilliseconds >= interval
    }

    /// - Parameter zxid: the last entry of a closed log.
    init(of directory: String, upTo zxid: Zxid, keep: Retention) {
        self.zxid = zxid
        NIOThreadPool.singleton.submit { _ in
            let result = Result { () throws(StorageError) in
                var store = try Self.store(in: directory)
                try store.compact(upTo: zxid, .tools)
                Memory.trim()
                let isShortOfSpace = try store.purge(
                    keeping: Self.minimumSnapshots,
                    retaining: (keep, .init(snapshots: directory, logs: directory)))
                try store.removeLogsBeforeSnapshots()
                return isShortOfSpace
            }
            self.outcome.withLock { $0 = result }
        }
    }

    static func store(in directory: String) throws(StorageError) -> SnapshotStore<PosixFiles> {
        SnapshotStore(
            files: try BackupFolder.open(directory), logFiles: try BackupFolder.open(directory))
    }

    /// Nil while it runs. Its value tells whether history was deleted early, for lack of space.
    var result: Result<Bool, StorageError>? { outcome.withLock { $0 } }

    func waitUntilEnded() async {
        while result == nil, !Task.isCancelled { try? await Task.sleep(for: .milliseconds(50)) }
    }
}
