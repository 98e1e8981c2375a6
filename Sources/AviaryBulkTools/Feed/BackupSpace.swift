import AviaryStorage
import AviarySystem

/// Gives up a continuous backup's oldest history when its disk fills, one snapshot at a time.
struct BackupSpace {
    enum Outcome {
        case deleted
        /// Another program has taken the space that was freed last, and would take this too.
        case contested
        /// All that may be deleted would not be enough.
        case exhausted
    }

    /// Room for the small files, and for some log.
    static let minimumBytes = 64 << 10
    /// How long another program's use of the disk counts as temporary.
    private static let patience = Duration.seconds(5)
    private static let contestedPause = Duration.seconds(600)
    /// Other programs have a part in a full disk if they took more than this fraction of the backup's space.
    private static let foreignDivisor = 16

    /// At the last deletion on a full disk: the space that the backup could use, and how much it freed.
    private var last: (capacity: Int, freed: Int, at: ContinuousClock.Instant)?

    /// The backup's size after its last snapshot.
    private var settledBytes: Int?
    /// The size to which it returns while its disk is low.
    private var ceiling: Int?
    /// The most space that the backup could use after any snapshot.
    private var peakCapacity: Int?

    static func isLow(at path: String, snapshotBytes: Int, growth: Int = 0) -> Bool {
        Files.space(at: path).map {
            Retention.shortage($0, reserve: 4 * snapshotBytes + 2 * growth) > 0
        } ?? false
    }

    /// Keeps the backup from growing while its disk is low. Call it after each snapshot.
    ///
    /// - Returns: whether it deleted history.
    mutating func displace(snapshotBytes: Int, in folder: borrowing BackupFolder)
        throws(StorageError) -> Bool
    {
        let grown = try Self.byteCount(in: folder, keeping: 0)
        let (limit, growth) = (ceiling ?? grown, max(0, grown - (settledBytes ?? grown)))
        peakCapacity = max(peakCapacity ?? 0, grown + Self.freeBytes(at: folder.path))
        var size = grown
        while size > limit,
            Self.isLow(at: folder.path, snapshotBytes: snapshotBytes, growth: growth),
            try makeRoom(for: snapshotBytes, isFull: false, in: folder) == .deleted
        {
            size = try Self.byteCount(in: folder, keeping: 0)
        }
        let isLow = Self.isLow(at: folder.path, snapshotBytes: snapshotBytes, growth: growth)
        (settledBytes, ceiling) = (size, isLow ? limit : size)
        return size < grown
    }

    /// Whether the backup still has all its space, so that no other program has any to return.
    func hasOwnCapacity(in folder: borrowing BackupFolder) throws(StorageError) -> Bool {
        guard let peakCapacity else { return false }
        let capacity = try Self.byteCount(in: folder, keeping: 0) + Self.freeBytes(at: folder.path)
        return peakCapacity - capacity <= peakCapacity / Self.foreignDivisor
    }

    /// - Returns: whether another program has freed space meanwhile.
    static func waitForRoom(at path: String) async -> Bool {
        let (before, deadline) = (freeBytes(at: path), ContinuousClock.now + patience)
        while .now < deadline, !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(100))
            if freeBytes(at: path) >= before + minimumBytes { return true }
        }
        return false
    }

    /// - Parameters:
    ///   - byteCount: the free space that the next write needs.
    ///   - isFull: whether a write has failed.
    mutating func makeRoom(for byteCount: Int, isFull: Bool, in folder: borrowing BackupFolder)
        throws(StorageError) -> Outcome
    {
        let free = Self.freeBytes(at: folder.path)
        let own = try Self.byteCount(in: folder, keeping: 0)
        let expendable = try Self.byteCount(in: folder, keeping: BackupUpkeep.minimumSnapshots)
        guard expendable > 0, free + expendable >= byteCount else { return .exhausted }
        if isFull, let last, .now < last.at + Self.contestedPause,
            last.capacity - (own + free) > max(last.freed / 2, Self.minimumBytes)
        {
            peakCapacity = nil
            return .contested
        }
        if let oldest = folder.expendableHistories.first {
            var store = try BackupUpkeep.store(in: "\(oldest)/\(Recovery.versionDirectory)")
            if try !store.dropOldest(keeping: 1) { try BackupFolder.removeBackup(oldest) }
        } else {
            var store = try BackupUpkeep.store(in: folder.current)
            guard try store.dropOldest(keeping: BackupUpkeep.minimumSnapshots) else {
                return .exhausted
            }
        }
        if isFull {
            let size = try Self.byteCount(in: folder, keeping: 0)
            (last, ceiling) = ((own + free, own - size, .now), min(ceiling ?? size, size))
        }
        return .deleted
    }

    /// The size of the histories, without the newest `count` snapshots and their logs.
    private static func byteCount(in folder: borrowing BackupFolder, keeping count: Int)
        throws(StorageError) -> Int
    {
        var store = try BackupUpkeep.store(in: folder.current)
        var total = try store.expendableBytes(keeping: count)
        for directory in folder.expendableHistories {
            store = try BackupUpkeep.store(in: "\(directory)/\(Recovery.versionDirectory)")
            total += try store.expendableBytes(keeping: 0)
        }
        return total
    }

    private static func freeBytes(at path: String) -> Int { Files.space(at: path)?.free ?? 0 }
}
