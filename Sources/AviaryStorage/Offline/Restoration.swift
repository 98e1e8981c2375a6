package import AviaryCore
import AviaryText
package import AviaryWire

/// Restores the state as of one transaction from a backup or any data directory.
package struct Restoration: Sendable {
    package enum Target: Hashable, Sendable {
        case end
        /// Up to and including this transaction, which must exist.
        case zxid(Zxid)
        /// Up to, but excluding, the first transaction in zxid order that is later than this time,
        /// in milliseconds since 1970.
        case time(Int64)
    }

    package struct Settings: Sendable {
        package var recovery: Recovery.Settings
        package var target = Target.end
        /// The subtree to restore; nil means the whole tree.
        package var subtree: Subtree?
        /// Closes all sessions, which deletes their ephemeral nodes. A subtree never keeps any.
        package var dropsEphemerals = false

        package init(recovery: Recovery.Settings) {
            self.recovery = recovery
        }
    }

    private let settings: Settings
    /// How the tree was recovered.
    package private(set) var recovery: Recovery
    package private(set) var droppedSessions = 0
    package private(set) var droppedEphemerals = 0
    /// The tree's zxid, if `prepare` failed because that tree does not have the subtree.
    package private(set) var pointWithoutSubtree: Zxid?
    /// Whether the last change to the prepared subtree was the deletion of a node.
    package private(set) var subtreeEndsWithDelete = false

    package init(_ settings: Settings) {
        self.settings = settings
        recovery = Recovery(settings.recovery)
    }

    /// The tree to be written.
    ///
    /// - Throws: `missing` if the files cannot restore the target. The message names the zxid
    ///   ranges that they can restore.
    package mutating func prepare<Files: FileSystem & ~Copyable>(
        snapshots files: borrowing Files, logs logFiles: borrowing Files
    ) throws(StorageError) -> DataTree {
        var limited = settings.recovery
        switch settings.target {
        case .end: limited.limit = nil
        case .zxid(let zxid): limited.limit = zxid
        case .time(let time): limited.limit = try Self.lastZxid(before: time, files, logFiles)
        }

        // Only the lineage reveals a missing log at the end of an epoch. Its commit point is left out,
        // because a target may be earlier.
        limited.summary = try LineageFile.load(last: .zero, in: files)
        limited.summary?.committed = .zero
        recovery = Recovery(limited)
        let tree: DataTree
        do throws(StorageError) {
            tree = try recovery.dryRun(snapshots: files, logs: logFiles)
        } catch {
            guard let limit = limited.limit, error.code == .missing else { throw error }
            throw try outside(limit, because: error.message, files, logFiles)
        }
        if let limit = limited.limit, tree.lastProcessedZxid != limit {
            let reason = "the transaction before it is \(tree.lastProcessedZxid)"
            throw try outside(limit, because: reason, files, logFiles)
        }
        return try select(from: tree, snapshots: files)
    }

    /// The tree to be written, from the latest state as a dry run of a server's start has read it.
    package mutating func prepare<Files: FileSystem & ~Copyable>(
        latest tree: consuming DataTree, readBy start: Recovery, snapshots files: borrowing Files
    ) throws(StorageError) -> DataTree {
        // A member leaves these two to its leader, and the restored data has none.
        if start.hasTornBatch {
            throw StorageError(
                .corrupt,
                "the last batch in this member's log is torn, and may have been acknowledged; use another member's data"
            )
        }
        recovery = start
        recovery.removeOrphans(from: &tree)
        return try select(from: tree, snapshots: files)
    }

    private mutating func select<Files: FileSystem & ~Copyable>(
        from tree: consuming DataTree, snapshots files: borrowing Files
    ) throws(StorageError) -> DataTree {
        if try files.contains(RecoveringFile.name) {
            recovery.findings.warning(Backup.recoveringNote)
        }
        if let subtree = settings.subtree {
            droppedSessions = tree.sessions.count
            droppedEphemerals = tree.ephemeralCount
            if tree.find(subtree.path) == nil { pointWithoutSubtree = tree.lastProcessedZxid }
            subtreeEndsWithDelete = subtree.endsWithDelete(in: tree)
            return try subtree.extract(from: tree, settings.recovery)
        }
        if settings.dropsEphemerals { dropEphemerals(of: &tree) }
        return tree
    }

    /// Writes the result of `prepare` into an empty directory.
    ///
    /// - Parameters:
    ///   - epoch: the new epoch that the tree starts; nil keeps the source's epochs.
    ///   - historyID: a random number for a history that begins on one member only; nil derives it from the tree.
    /// - Returns: the names of the epoch files that were written.
    package static func write<Source: FileSystem & ~Copyable, Target: FileSystem & ~Copyable>(
        _ snapshot: TreeSnapshot, epoch: Int64? = nil, historyID: UInt64? = nil,
        epochsFrom source: borrowing Source, to target: inout Target
    ) throws(StorageError) -> [String] {
        if let epoch {
            return try write(snapshot, starting: epoch, historyID: historyID, to: &target)
        }
        var writer = SnapshotWriter<Target>(file: FileNames.snapshot(snapshot.zxid), .none)
        try writer.write(snapshot, to: &target)
        let epochs = try FileCopy.copyEpochs(from: source, to: &target)
        try target.syncDirectory()
        return epochs
    }

    package static func write<Target: FileSystem & ~Copyable>(
        _ snapshot: TreeSnapshot, starting epoch: Int64, historyID: UInt64? = nil,
        to target: inout Target
    ) throws(StorageError) -> [String] {
        var writer = SnapshotWriter<Target>(file: FileNames.snapshot(snapshot.zxid), .none)
        try writer.write(snapshot, to: &target)
        try EpochFiles.save(accepted: epoch, current: epoch, in: &target)
        // Start a new history, so that members with the old history can neither follow nor lead
        // this member. The nonce is derived from the digest, so all members that restore the same
        // tree get the same nonce.
        var summary = LogSummary(last: snapshot.zxid, committed: snapshot.zxid)
        let nonce = Lineage.Epoch.nonce(historyID ?? snapshot.digest)
        summary.lineage.append(Lineage.Epoch(number: epoch, nonce: nonce, base: .zero))
        try LineageFile.save(summary, in: &target)
        try HistoryFile.save(HistoryID(value: nonce), in: &target)
        return EpochFiles.names
    }

    /// The names that `write` would return.
    package static func epochFiles<Source: FileSystem & ~Copyable>(
        epoch: Int64?, epochsFrom source: borrowing Source
    ) throws(StorageError) -> [String] {
        if epoch != nil { return EpochFiles.names }
        return try FileCopy.epochEntries(in: source).map(\.name)
    }

    private mutating func dropEphemerals(of tree: inout DataTree) {
        droppedSessions = tree.sessions.count
        droppedEphemerals = tree.ephemeralCount
        tree.closeAllSessions()
    }

    // MARK: Targets

    /// The last transaction up to a time; nil if that is the end of the log.
    private static func lastZxid<Files: FileSystem & ~Copyable>(
        before time: Int64, _ files: borrowing Files, _ logFiles: borrowing Files
    ) throws(StorageError) -> Zxid? {
        let (zxids, times) = try RestorableTimes.locate(time, snapshots: files, logs: logFiles)
        if !zxids.isEmpty || times.ends(before: time) { return zxids.first }
        throw StorageError(
            .missing,
            "the state at \(Timestamp(milliseconds: time).text) is unknown; \(files.directory) can restore \(times.summary)"
        )
    }

    private func outside<Files: FileSystem & ~Copyable>(
        _ limit: Zxid, because reason: String, _ files: borrowing Files,
        _ logFiles: borrowing Files
    ) throws(StorageError) -> StorageError {
        let coverage = try Coverage(
            snapshots: files, logs: logFiles, settings: settings.recovery)
        return StorageError(
            .missing,
            "\(limit) cannot be restored from \(files.directory): \(reason); it leads to "
                + coverage.description)
    }
}

extension DataTree {
    /// Ends every session, and deletes its ephemeral nodes.
    mutating func closeAllSessions() {
        for session in Set(sessions.keys).union(sessionsWithEphemerals).sorted() {
            let header = TxnHeader(
                session: session, cxid: 0, zxid: lastProcessedZxid, time: 0, type: .closeSession)
            apply(header, .closeSession(ephemerals: nil))
        }
    }
}

/// The zxid ranges that a directory can restore: from each snapshot to the end of the logs that
/// continue it.
package struct Coverage: Hashable, Sendable, CustomStringConvertible {
    /// Ascending and disjoint.
    package private(set) var ranges: [ClosedRange<Zxid>] = []

    package init<Files: FileSystem & ~Copyable>(
        snapshots files: borrowing Files, logs logFiles: borrowing Files,
        settings: Recovery.Settings
    ) throws(StorageError) {
        let runs = try Self.runs(logFiles)
        for snapshot in try SnapshotFile.all(in: files) {
            var recovery = Recovery(settings)
            let reach: Zxid
            do throws(StorageError) {
                let tree = try recovery.loadSnapshot(named: snapshot.name, in: files)
                reach = recovery.start?.reach(of: tree) ?? snapshot.zxid
            } catch {
                if error.code == .failed { throw error }
                continue
            }
            let run = runs.last { $0.lowerBound <= snapshot.zxid }
            let last = run?.upperBound ?? snapshot.zxid
            if last >= reach {
                add(reach...last)
            } else if reach == snapshot.zxid {
                add(reach...reach)
            }
        }
    }

    package var description: String {
        if ranges.isEmpty { return "no transaction at all" }
        return ranges.map { "\($0.lowerBound) to \($0.upperBound)" }.joined(separator: ", ")
    }

    private mutating func add(_ range: ClosedRange<Zxid>) {
        if let last = ranges.last, last.upperBound >= range.lowerBound {
            let upper = max(last.upperBound, range.upperBound)
            ranges[ranges.count - 1] = last.lowerBound...upper
        } else {
            ranges.append(range)
        }
    }

    /// The gap-free zxid ranges of the logs. A range's lower bound is the oldest snapshot zxid on
    /// which its transactions can be replayed.
    private static func runs<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files
    ) throws(StorageError) -> [ClosedRange<Zxid>] {
        var runs: [ClosedRange<Zxid>] = []
        var cursor = try LogCursor(files)
        do throws(StorageError) {
            while let zxid = try cursor.next(files)?.entry.header.zxid { add(zxid, to: &runs) }
        } catch {
            // Corruption ends a range, and nothing after it is known.
            if error.code != .corrupt { throw error }
        }
        return runs
    }

    private static func add(_ zxid: Zxid, to runs: inout [ClosedRange<Zxid>]) {
        guard let run = runs.last else {
            // The first transaction of an epoch may follow any transaction of an earlier epoch.
            let before = zxid.counter == 1 ? Zxid.zero : Zxid(zxid.rawValue - 1)
            runs.append(before...zxid)
            return
        }
        if zxid <= run.upperBound { return }
        if zxid == zxid.successor(of: run.upperBound) {
            runs[runs.count - 1] = run.lowerBound...zxid
        } else {
            runs.append(Zxid(zxid.rawValue - 1)...zxid)
        }
    }
}
