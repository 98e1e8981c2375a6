import AviaryWire

/// The history that a purge keeps beyond its number of snapshots.
package struct Retention: Hashable, Sendable {
    package typealias Space = (free: Int, size: Int)

    /// How far back the history reaches; 0 if only `bytes` limits it.
    package var milliseconds: Int64 = 0
    /// The size of all snapshots and logs; 0 if only `milliseconds` limits it.
    package var bytes = 0

    /// History is given up to keep this part of a disk free. The alert for a filling disk is at a tenth.
    private static let freeDivisor = 8

    package init(milliseconds: Int64 = 0, bytes: Int = 0) {
        self.milliseconds = milliseconds
        self.bytes = bytes
    }

    package var isEnabled: Bool { milliseconds > 0 || bytes > 0 }

    /// The time and the free space at which a purge runs.
    package struct Conditions: Sendable {
        let wallMilliseconds: Int64
        let snapshotDisk: Space
        package let logDisk: Space
        let isOneDisk: Bool

        package init(wallMilliseconds: Int64, snapshotDisk: Space, logDisk: Space, isOneDisk: Bool)
        {
            self.wallMilliseconds = wallMilliseconds
            self.snapshotDisk = snapshotDisk
            self.logDisk = logDisk
            self.isOneDisk = isOneDisk
        }
    }

    /// Chooses the oldest snapshot to keep, with all later snapshots and the logs after it.
    ///
    /// - Parameter required: the oldest snapshot that is kept in any case.
    /// - Returns: its zxid, and whether a lack of space has made it later.
    func start<Files: FileSystem & ~Copyable>(
        among snapshots: [SnapshotFile], upTo required: Zxid, _ logs: [LogFile],
        _ conditions: Conditions, in logFiles: borrowing Files
    ) -> (zxid: Zxid, isShortOfSpace: Bool) {
        var older = snapshots.prefix { $0.zxid < required }
        var logs = logs[...]
        var kept = (
            snapshots: snapshots.reduce(0) { $0 + $1.size }, logs: logs.reduce(0) { $0 + $1.size }
        )
        let isOneDisk = conditions.isOneDisk
        let reserve = 2 * ((snapshots.last?.size ?? 0) + (logs.map(\.size).max() ?? 0))
        var missing = (
            snapshots: Self.shortage(conditions.snapshotDisk, reserve: reserve),
            logs: Self.shortage(conditions.logDisk, reserve: reserve)
        )
        var isShortOfSpace = false
        while let first = older.first {
            while logs.count > 1, logs[logs.startIndex + 1].zxid <= first.zxid {
                let size = logs.removeFirst().size
                kept.logs -= size
                missing.logs -= size
                if isOneDisk { missing.snapshots -= size }
            }
            let next = older.dropFirst().first?.zxid ?? required
            let isOld =
                milliseconds > 0
                && Self.firstTime(after: next, logs, logFiles) ?? .max
                    <= conditions.wallMilliseconds - milliseconds
            if !isOld, bytes == 0 || kept.snapshots + kept.logs <= bytes {
                if missing.snapshots <= 0, missing.logs <= 0 { break }
                isShortOfSpace = true
            }
            older.removeFirst()
            kept.snapshots -= first.size
            missing.snapshots -= first.size
            if isOneDisk { missing.logs -= first.size }
        }
        return (older.first?.zxid ?? required, isShortOfSpace)
    }

    /// How many bytes a disk lacks, if it should have at least `reserve` free.
    package static func shortage(_ disk: Space, reserve: Int) -> Int {
        max(reserve, disk.size / freeDivisor) - disk.free
    }

    /// The time of the first transaction in the first log after a snapshot, which is no earlier than the
    /// snapshot; nil if it cannot be read.
    private static func firstTime<Files: FileSystem & ~Copyable>(
        after snapshot: Zxid, _ logs: ArraySlice<LogFile>, _ files: borrowing Files
    ) -> Int64? {
        logs.first { $0.zxid > snapshot }?.firstTime(in: files)
    }
}
