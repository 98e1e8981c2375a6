package import AviaryCore
import AviaryWire

extension SnapshotStore where Files: ~Copyable {
    /// What a nearly full volume needs room for.
    package enum Need: Sendable {
        /// A snapshot that is about to be written and, if possible, the log until the next one.
        case snapshot(TreeSnapshot)
        /// A snapshot that has just proved larger than the free space.
        case failedSnapshot(TreeSnapshot)
        /// A batch of this size in the log.
        case log(byteCount: Int)
        /// Small files beside the snapshots, such as the epochs.
        case markers
    }

    private typealias ByteCounts = (snapshots: Int, logs: Int)

    /// A node's stat and ACL reference, and the lengths of its path and data.
    private static var bytesPerNode: Int { 76 }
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
        let (required, wanted) = byteCounts(for: need, snapshots, logs, disks)
        func hasRoom(for wanted: ByteCounts, from start: Zxid) -> Bool {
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
        guard disks.snapshotDisk.size > 0, disks.logDisk.size > 0,
            !hasRoom(for: wanted, from: .none),
            !entries.contains(where: {
                $0.name == Repair.marker || Replacement.markers.contains($0.name)
            })
        else { return [] }
        let kept = newestIntact(Self.minimumSnapshots, of: snapshots)
        guard kept.count == Self.minimumSnapshots, let latest = kept.last?.zxid,
            hasRoom(for: required, from: latest)
        else { return [] }
        let start =
            snapshots.map(\.zxid).first { $0 < latest && hasRoom(for: wanted, from: $0) } ?? latest
        let names = (
            snapshots.filter { $0.zxid < start }.map(\.name),
            LogFile.before(start, in: logs).map(\.name)
        )
        for name in names.0 { try files.remove(name) }
        for name in names.1 { try logFiles.remove(name) }
        return names.0 + names.1
    }

    private func byteCounts(
        for need: Need, _ snapshots: [SnapshotFile], _ logs: [LogFile],
        _ disks: Retention.Conditions
    ) -> (required: ByteCounts, wanted: ByteCounts) {
        let required: ByteCounts
        switch need {
        case .snapshot(let tree):
            let size = (fileBytes(of: tree) ?? snapshots.last?.size ?? 0) + Self.marginBytes
            let recent = logs.filter { $0.zxid > snapshots.last?.zxid ?? .zero }
            return ((size, 0), (size, recent.reduce(0) { $0 + $1.size }))
        case .failedSnapshot(let tree):
            required = (max(fileBytes(of: tree) ?? 0, disks.snapshotDisk.free + 1), 0)
        case .log(let byteCount): required = (0, byteCount + Self.marginBytes)
        case .markers: required = (Self.marginBytes, 0)
        }
        return (required, required)
    }

    /// The size of a snapshot's nodes; nil if that depends on how well they compress.
    private func fileBytes(of tree: TreeSnapshot) -> Int? {
        compression == .none ? tree.approximateDataSize + tree.nodeCount * Self.bytesPerNode : nil
    }
}
