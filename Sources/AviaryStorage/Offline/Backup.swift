package import AviaryCore
import AviaryWire

/// A copy of a server's state, made from its files while it may still be writing them.
///
/// The log files are listed once, after the snapshot was read. All but the last were complete by
/// then, and the last is copied up to its last complete entry. The copy is thus the server's state
/// at some moment after the listing, and includes every transaction acknowledged before the
/// listing.
package struct Backup: Sendable {
    package struct Settings: Sendable {
        package var recovery: Recovery.Settings
        /// Copies all snapshots and logs, so that earlier states can be restored too.
        package var includesAll = false

        package init(recovery: Recovery.Settings) {
            self.recovery = recovery
        }
    }

    package struct CopiedFile: Hashable, Sendable {
        package let name: String
        package let byteCount: Int
    }

    private let settings: Settings
    package private(set) var snapshots: [CopiedFile] = []
    package private(set) var logs: [CopiedFile] = []
    package private(set) var epochs: [String] = []
    package private(set) var notes: [String] = []
    /// A sentence for each range of earlier transactions that the copy cannot restore.
    package private(set) var holes: [String] = []
    /// The newest snapshot, if it was left out.
    private var leftOut: SnapshotFile?
    /// The last transaction that was copied; nil if no log has any.
    private var lastCopied: Zxid?

    static let recoveringNote =
        "the member was still recovering, and may lack acknowledged writes; prefer another member's data"

    /// Where a continuous backup downloads a snapshot, until it is verified.
    package static let incomingDirectory = "incoming"
    private static let attempts = 10
    /// How many times to read the active log when its tail looks corrupt.
    private static let looks = 5

    package init(_ settings: Settings) {
        self.settings = settings
    }

    /// Copies into an empty directory, and recovers the copy to verify that a server could start
    /// from it.
    ///
    /// - Parameter pause: waits briefly before a retry.
    /// - Returns: the tree of the copy.
    package mutating func make<Source: FileSystem & ~Copyable, Target: FileSystem & ~Copyable>(
        of files: borrowing Source, logs logFiles: borrowing Source, to target: inout Target,
        pause: () -> Void
    ) throws(StorageError) -> DataTree {
        var attempt = 1
        while true {
            let before = try names(files, logFiles)
            do throws(StorageError) {
                return try tryOnce(files, logFiles, &target, pause)
            } catch {
                let hasChanged = try names(files, logFiles) != before
                guard hasChanged, attempt < Self.attempts else { throw error.advising(for: files) }
            }
            attempt += 1
            for entry in try target.list() { try target.remove(entry.name) }
            pause()
        }
    }

    /// Copies a history that is no longer written, with any damage that it has.
    package static func copyUnchanged<
        Source: FileSystem & ~Copyable, Target: FileSystem & ~Copyable
    >(
        _ files: borrowing Source, to target: inout Target
    ) throws(StorageError) {
        for entry in try files.list() {
            try FileCopy.copy(entry.name, byteCount: entry.size, from: files, to: &target)
        }
        try target.syncDirectory()
    }

    /// The file names, which change with a purge, a new log or a new snapshot.
    private func names<Source: FileSystem & ~Copyable>(
        _ files: borrowing Source, _ logFiles: borrowing Source
    ) throws(StorageError) -> [String] {
        try files.list().map(\.name).sorted() + logFiles.list().map(\.name).sorted()
    }

    private mutating func tryOnce<Source: FileSystem & ~Copyable, Target: FileSystem & ~Copyable>(
        _ files: borrowing Source, _ logFiles: borrowing Source, _ target: inout Target,
        _ pause: () -> Void
    ) throws(StorageError) -> DataTree {
        self = Backup(settings)
        // Read the lineage file before the logs. The logs only grow, so they will then contain
        // everything that the file records as committed.
        var source = settings.recovery
        source.summary = try LineageFile.load(last: .zero, in: files)
        try Repair.checkNoneIsUnfinished(in: files)
        let wasRecovering = try files.contains(RecoveringFile.name)
        let checkpoints = try CheckpointFile.load(from: files)
        var uncopied = SnapshotFile.sorted(try files.list())
        let newest = try copyNewestSnapshot(of: &uncopied, files, &target)
        try copyLogs(neededBy: newest, Set(checkpoints.map(\.zxid)), logFiles, &target, pause)
        if settings.includesAll { try copyOlderSnapshots(uncopied, files, &target) }
        if !checkpoints.isEmpty { try CheckpointFile.save(checkpoints, in: &target) }
        try SelfContainedMark.write(upTo: newest, in: &target)
        epochs = try FileCopy.copyEpochs(from: files, to: &target)
        // The member may have finished recovering during the backup, but the logs copied before
        // then may be incomplete. So mark the copy as recovering.
        if wasRecovering, !epochs.contains(RecoveringFile.name) {
            try RecoveringFile.write(in: &target)
            epochs.append(RecoveringFile.name)
        }
        if epochs.contains(RecoveringFile.name) { notes.append(Self.recoveringNote) }
        // The copied lineage file may record a later commit point than the copied logs reach, so
        // restore the commit point that was read before the logs.
        let committed = source.summary?.committed ?? .zero
        if let later = try LineageFile.load(last: .zero, in: target), later.committed > committed {
            try LineageFile.note(committed: committed, in: &target)
            try target.sync(LineageFile.name)
            try target.close(LineageFile.name)
        }
        try target.syncDirectory()
        try Recovery(source).checkCommitted(max(newest, lastCopied ?? newest), logFiles)

        let tree = try verify(target, source)
        if settings.includesAll { try findHoles(in: target, copiedFrom: logFiles.directory) }
        return tree
    }

    /// Missing logs cost only earlier states, as long as a snapshot follows them.
    private mutating func findHoles<Target: FileSystem & ~Copyable>(
        in target: borrowing Target, copiedFrom directory: String
    ) throws(StorageError) {
        var scanner = HistoryScanner()
        for hole in try scanner.scan(snapshots: target, logs: target).holes {
            guard let end = hole.end else {
                throw StorageError(
                    .missing,
                    "the transactions after \(hole.after) are missing from \(directory), so the latest "
                        + "state cannot be built")
            }

            // A standalone server logs whatever its snapshots hold, so its newest log is gone. A member may
            // just have received that snapshot from its leader.
            let isBeyondLogs = lastCopied ?? .zero < end
            if isBeyondLogs, epochs.isEmpty {
                throw StorageError(
                    .missing,
                    "no log in \(directory) reaches the snapshot of \(end), so the newest log is missing, "
                        + "and the latest state cannot be built; without --all, the copy ends at a snapshot"
                )
            }

            holes.append(
                "\(directory) lacks logs between \(hole.after) and \(end), so the copy cannot restore "
                    + "that range, except at a snapshot; the latest state does not need those logs")
        }
    }

    /// Copies the newest snapshot that is intact, and leaves the older ones in `candidates`.
    ///
    /// - Returns: its zxid.
    private mutating func copyNewestSnapshot<
        Source: FileSystem & ~Copyable, Target: FileSystem & ~Copyable
    >(of candidates: inout [SnapshotFile], _ files: borrowing Source, _ target: inout Target)
        throws(StorageError) -> Zxid
    {
        while let snapshot = candidates.popLast() {
            if try copyIfWhole(snapshot, files, &target) { return snapshot.zxid }
            leftOut = leftOut ?? snapshot
        }
        throw StorageError(
            .missing,
            "there is no intact snapshot in \(files.directory), so there is nothing that a server "
                + "could start from")
    }

    /// Call this after the logs were copied. A purge removes snapshots before their logs, so those
    /// that still exist then have their logs in the copy.
    private mutating func copyOlderSnapshots<
        Source: FileSystem & ~Copyable, Target: FileSystem & ~Copyable
    >(_ older: [SnapshotFile], _ files: borrowing Source, _ target: inout Target)
        throws(StorageError)
    {
        let present = Set(try files.list().map(\.name))
        for snapshot in older.reversed() where present.contains(snapshot.name) {
            _ = try copyIfWhole(snapshot, files, &target)
        }
    }

    /// - Returns: whether the snapshot was copied.
    private mutating func copyIfWhole<
        Source: FileSystem & ~Copyable, Target: FileSystem & ~Copyable
    >(_ snapshot: SnapshotFile, _ files: borrowing Source, _ target: inout Target)
        throws(StorageError) -> Bool
    {
        guard try isWhole(snapshot, files) else {
            notes.append("left out \(snapshot.name), which is incomplete or corrupt")
            return false
        }
        try FileCopy.copy(snapshot.name, byteCount: snapshot.size, from: files, to: &target)
        snapshots.append(CopiedFile(name: snapshot.name, byteCount: snapshot.size))
        return true
    }

    /// A snapshot that exists but cannot be read counts as corrupt.
    private func isWhole<Source: FileSystem & ~Copyable>(
        _ snapshot: SnapshotFile, _ files: borrowing Source
    ) throws(StorageError) -> Bool {
        do throws(StorageError) {
            return try SnapshotCheck.isSealed(snapshot, files)
        } catch {
            if try files.list().contains(where: { $0.name == snapshot.name }) { return false }
            throw error
        }
    }

    private mutating func copyLogs<Source: FileSystem & ~Copyable, Target: FileSystem & ~Copyable>(
        neededBy snapshot: Zxid, _ checkpoints: Set<Zxid>, _ files: borrowing Source,
        _ target: inout Target,
        _ pause: () -> Void
    ) throws(StorageError) {
        let all = try LogFile.settled(in: files)
        if all.isEmpty {
            notes.append("there is no log in \(files.directory), so the copy has only a snapshot")
        }
        let firstNeeded = all.lastIndex { $0.zxid <= snapshot } ?? 0
        let needed = LogFile.after(snapshot, in: all, checkpoints: checkpoints)
        for log in settings.includesAll ? all[...] : all.dropFirst(firstNeeded) {
            let content: (byteCount: Int, last: Zxid?)
            do throws(StorageError) {
                content = try measure(log, isLast: log == all.last, files, pause)
            } catch {
                guard error.code == .corrupt, !needed.contains(log) else { throw error }
                notes.append("\(error.finding); the latest state does not need that file")
                content = (log.size, settings.includesAll ? log.zxid : nil)
            }
            // Skip a log that holds only zeros, or an incomplete first entry.
            guard let last = content.last else { continue }
            try FileCopy.copy(log.name, byteCount: content.byteCount, from: files, to: &target)
            logs.append(CopiedFile(name: log.name, byteCount: content.byteCount))
            lastCopied = max(last, lastCopied ?? last)
        }
    }

    /// The length of a log's complete entries, and the last one's zxid.
    private func measure<Source: FileSystem & ~Copyable>(
        _ log: LogFile, isLast: Bool, _ files: borrowing Source, _ pause: () -> Void
    ) throws(StorageError) -> (byteCount: Int, last: Zxid?) {
        var look = 1
        while true {
            var last: (start: Int, zxid: Zxid)?
            var zxidBefore: Zxid?
            var reader = LogReader(log)
            do throws(StorageError) {
                let repair = try reader.readAll(files) { entry, offset, _ throws(StorageError) in
                    zxidBefore = last?.zxid
                    last = (offset, entry.header.zxid)
                    return true
                }
                // Without its end mark the last entry is incomplete.
                if let last, repair?.action == .mark { return (last.start, zxidBefore) }
                return (repair?.offset ?? log.size, last?.zxid)
            } catch {
                // The server is still writing the last log, and a later page of a write may become
                // visible before an earlier page. That looks like corruption, so read again.
                guard isLast, error.code == .corrupt, look < Self.looks else { throw error }
            }
            look += 1
            pause()
        }
    }

    private mutating func verify<Target: FileSystem & ~Copyable>(
        _ target: borrowing Target, _ source: Recovery.Settings
    ) throws(StorageError) -> DataTree {
        var recovery = Recovery(source)
        let tree = try recovery.dryRun(snapshots: target, logs: target)
        guard recovery.repairs.isEmpty, tree.lastProcessedZxid >= lastCopied ?? .zero else {
            throw StorageError(
                .corrupt,
                "the copy ends at \(tree.lastProcessedZxid) and not at \(lastCopied ?? .zero), where "
                    + "the logs did; check the disk")
        }

        // Apache's members write a snapshot under its final name, and it may be ahead of their log.
        let isApacheMember = source.summary == nil && !epochs.isEmpty
        if let leftOut, tree.lastProcessedZxid < leftOut.zxid, !isApacheMember {
            throw StorageError(
                .missing,
                "\(leftOut.name) is incomplete or corrupt, and the other files end at "
                    + "\(tree.lastProcessedZxid), so the latest state cannot be built")
        }

        notes += recovery.notes
        if let start = recovery.start, start.reach > tree.lastProcessedZxid {
            notes.append(
                "\(start.name) holds some transactions up to \(start.reach), which the logs do not "
                    + "have yet")
        }
        return tree
    }
}
