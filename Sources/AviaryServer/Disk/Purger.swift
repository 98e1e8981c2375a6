import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryWire
import Logging
import Synchronization

/// Deletes old files, after each snapshot and when a disk is full, and logs what goes early.
final class Purger: Sendable {
    typealias Store = SnapshotStore<PosixFiles>

    /// How many snapshots a purge retains; nil if purging is disabled.
    private let snapshotsToKeep: Int?
    private let retention: Retention
    private let retentionNotices = Mutex(NoticePace(perMinute: 1))
    private let logger: Logger

    init(_ configuration: ServerConfiguration, _ logger: Logger) {
        let purges = configuration.autopurgeIntervalMilliseconds > 0
        snapshotsToKeep = purges ? configuration.autopurgeSnapRetainCount : nil
        retention = configuration.retention
        self.logger = logger
    }

    /// - Parameter needed: the zxid after which a learner or a stream still needs the log.
    func purge(_ store: inout Store, sparingLogAfter needed: Zxid?) throws(StorageError) {
        guard let snapshotsToKeep else { return }
        let conditions = Retention.Conditions(snapshots: store.directory, logs: store.logDirectory)
        let isShortOfSpace = try store.purge(
            keeping: snapshotsToKeep, sparingLogAfter: needed, freeBytes: conditions.logDisk.free,
            retaining: (retention, conditions))
        if isShortOfSpace,
            retentionNotices.withLock({ $0.admits(at: Clock.now.monotonicMilliseconds) })
        {
            logger.warning(
                "the disk is filling, so less history is kept than autopurge.retainTime or retainBytes asks"
            )
        }
    }

    /// Makes room for a snapshot, and calls `write`. If the disk fills up all the same, tries again for as
    /// long as there are files to give up.
    func withRoom(
        for snapshot: TreeSnapshot, in store: inout Store,
        write: (inout Store) throws(StorageError) -> Void
    ) throws(StorageError) {
        // A file that cannot be deleted is reported below, if it matters.
        _ = try? dropOldest(from: &store, for: .snapshot(snapshot))
        while true {
            do throws(StorageError) {
                return try write(&store)
            } catch {
                guard error.isOutOfSpace, makeRoom(in: &store, for: .failedSnapshot(snapshot))
                else {
                    throw error
                }
            }
        }
    }

    /// Call after a write has found a disk full.
    ///
    /// - Returns: whether any files were deleted.
    func makeRoom(in store: inout Store, for need: Store.Need) -> Bool {
        do throws(StorageError) {
            guard try store.freeDiskSpace() else { return try dropOldest(from: &store, for: need) }
            logger.warning(
                "the disk was full; deleted the replaced.* files and any logs kept for learners")
            return true
        } catch {
            logger.error("could not free disk space", metadata: ["error": "\(error)"])
            return false
        }
    }

    private func dropOldest(from store: inout Store, for need: Store.Need) throws(StorageError)
        -> Bool
    {
        guard snapshotsToKeep != nil else { return false }
        let names = try store.makeRoom(
            for: need, .init(snapshots: store.directory, logs: store.logDirectory))
        if names.isEmpty { return false }
        logger.warning(
            "the disk is nearly full, so the oldest snapshots and logs were deleted early; enlarge it, or keep fewer",
            metadata: ["files": "\(names.joined(separator: " "))"])
        return true
    }
}
