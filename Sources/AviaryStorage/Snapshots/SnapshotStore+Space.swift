import AviaryWire

extension SnapshotStore where Files: ~Copyable {
    /// What a nearly full volume needs room for.
    package enum Need: Sendable {
        /// Everything that is written until the next purge.
        case cycle
        case snapshot
        /// A batch of this size in the log.
        case log(byteCount: Int)
        /// Small files beside the snapshots, such as the epochs.
        case markers
    }

    /// With two, the data survives damage to the newest.
    private static var minimumSnapshots: Int { 2 }
    /// Covers small files, and the rounding to blocks.
    private static var marginBytes: Int { 64 << 10 }

    /// Deletes the oldest snapshots with their logs, one at a time, until there is room. Deletes nothing
    /// if that would not make enough, or during a repair or a replacement.
    ///
    /// - Returns: the names of the deleted files.
    package mutating func makeRoom(for need: Need, _ disks: Retention.Conditions)
        throws(StorageError) -> [String]
    {
        let (entries, logs) = (try files.list(), LogFile.sorted(try logFiles.list()))
        let snapshots = SnapshotFile.sorted(entries)
        let wanted = Self.byteCounts(for: need, snapshots, logs)
        func hasRoom(from start: Zxid) -> Bool {
            let spare = (
                snapshots: snapshots.filter { $0.zxid < start }.reduce(-wanted.snapshots) {
                    $0 + $1.size
                },
                logs: LogFile.before(start, in: logs).reduce(-wanted.logs) { $0 + $1.size }
            )
            return disks.isOneDisk
                ? disks.logDisk.free + spare.snapshots + spare.logs >= 0
                : disks.snapshotDisk.free + spare.snapshots >= 0
                    && disks.logDisk.free + spare.logs >= 0
        }
        // A size of 0 means that the space is unknown.
        guard disks.snapshotDisk.size > 0, disks.logDisk.size > 0, !hasRoom(from: .none),
            !entries.contains(where: {
                $0.name == Repair.marker || Replacement.markers.contains($0.name)
            }),
            let start = snapshots.map(\.zxid).first(where: hasRoom),
            newestIntact(Self.minimumSnapshots, of: snapshots.filter { $0.zxid >= start }).count
                == Self.minimumSnapshots
        else { return [] }
        let names = (
            snapshots.filter { $0.zxid < start }.map(\.name),
            LogFile.before(start, in: logs).map(\.name)
        )
        for name in names.0 { try files.remove(name) }
        for name in names.1 { try logFiles.remove(name) }
        return names.0 + names.1
    }

    private static func byteCounts(for need: Need, _ snapshots: [SnapshotFile], _ logs: [LogFile])
        -> (snapshots: Int, logs: Int)
    {
        // The tree may have grown, and the intervals between snapshots vary by a factor of two.
        let snapshot = (snapshots.last?.size ?? 0) * 5 / 4 + marginBytes
        return switch need {
        case .cycle: (snapshot, 2 * (logs.suffix(2).map(\.size).max() ?? 0))
        case .snapshot: (snapshot, 0)
        case .log(let byteCount): (0, byteCount + marginBytes)
        case .markers: (marginBytes, 0)
        }
    }
}
