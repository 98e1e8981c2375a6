import AviaryCore
import AviaryWire
import Zab

/// A repair to the tail of the last log, applied once everything has been read.
package struct LogRepair: Hashable, Sendable {
    package enum Action: Hashable, Sendable {
        /// The log has no entry.
        case remove
        /// The last entry or batch was only partially written.
        case cut
        /// Only the end mark of the last entry is missing; `offset` is just past it.
        case mark
        /// All entries are complete; the preallocated space is truncated.
        case shorten
    }

    package let action: Action
    let log: LogFile
    package let offset: Int

    package var file: String { log.name }

    /// The error that fails startup if other logs follow this one; nil if that is acceptable.
    ///
    /// An earlier log may end in a torn entry: the server crashed before acknowledging that entry,
    /// and began a new log after its restart. An earlier log must not be entirely empty, though.
    func refusal(in directory: String) -> StorageError? {
        let what: String
        switch action {
        case .shorten, .cut: return nil
        case .mark: what = "lacks its last end mark"
        case .remove: what = "is empty"
        }
        return StorageError(
            .corrupt,
            "\(directory)/\(log.name) \(what) at offset \(offset) but other logs follow it; restore "
                + "it, or move all later logs away to discard them",
            file: log.name, offset: offset)
    }
}

/// The state of a log's tail.
private struct LogEnd {
    let log: LogFile
    let repair: LogRepair?

    var hasEntries: Bool { (repair?.offset ?? log.size) > LogFormat.headerByteCount }
}

extension Recovery {
    /// Applies the logged transactions that follow the snapshot.
    ///
    /// Source: FileTxnLog.getLogFiles and FileTxnSnapLog.fastForwardFromEdits, ZooKeeper 3.9.5.
    mutating func replay<Files: FileSystem & ~Copyable>(
        _ logs: [LogFile], into tree: inout DataTree, _ files: borrowing Files
    ) throws(StorageError) -> [LogRepair] {
        let start = logs.lastIndex { $0.zxid <= tree.lastProcessedZxid } ?? 0
        var ends: [LogEnd] = []
        for log in logs.dropFirst(start) {
            if let limit = settings.limit, tree.lastProcessedZxid >= limit { break }
            self.logs.append(ReplayedLog(name: log.name))
            ends.append(
                LogEnd(
                    log: log, repair: try replay(log, isLast: log == logs.last, into: &tree, files))
            )
        }
        return try repairs(of: ends, in: files.directory)
    }

    /// The last non-empty log holds the last write; empty logs after it are removed.
    ///
    /// Such empty logs occur when a member creates a log for a new epoch, logs no transaction in
    /// it, and then continues the earlier history in a log with a lower zxid.
    private mutating func repairs(
        of ends: [LogEnd], in directory: String
    ) throws(StorageError) -> [LogRepair] {
        var ends = ends
        var repairs: [LogRepair] = []
        while let end = ends.last, !end.hasEntries {
            if let repair = end.repair, repair.action == .cut { repairs.append(repair) }
            repairs.append(LogRepair(action: .remove, log: end.log, offset: 0))
            ends.removeLast()
        }
        guard let last = ends.popLast() else { return repairs }
        if let repair = last.repair { repairs.append(repair) }
        for end in ends {
            guard let repair = end.repair else { continue }
            if let refusal = repair.refusal(in: directory) { throw refusal }
            if repair.action == .cut {
                findings.notice("\(end.log.name) ends in a torn entry at \(repair.offset)")
            }
        }
        return repairs
    }

    private mutating func replay<Files: FileSystem & ~Copyable>(
        _ log: LogFile, isLast: Bool, into tree: inout DataTree, _ files: borrowing Files
    ) throws(StorageError) -> LogRepair? {
        let limit = settings.limit ?? Zxid(.max)
        var reader = LogReader(log)
        var previous = Zxid(log.zxid.rawValue - 1)
        var failure: StorageError?
        do throws(StorageError) {
            let repair = try reader.readAll(files) { entry, offset, reader throws(StorageError) in
                if entry.header.zxid > limit { return false }
                if settings.historyLimit > 0 { remember(entry.header.zxid, reader) }
                try apply(entry, of: log, at: offset, to: &tree, files)
                previous = entry.header.zxid
                // Stop at the limit: later entries may be corrupt.
                return entry.header.zxid < limit
            }
            if repair?.action != .cut { return repair }
        } catch {
            guard error.code == .corrupt, error.offset == reader.offset else { throw error }
            failure = error
        }
        // A later log, a later snapshot or a later commit point shows that the entry was synced.
        let last = tree.lastProcessedZxid
        if isLast, let context = settings.tornBatches, previous >= last, last >= recordedCommit,
            last >= recordedEnd(before: UInt32(truncatingIfNeeded: context.currentEpoch))
        {
            hasTornBatch = try TornBatch.begins(
                at: reader.offset, of: log, after: last, context, in: files)
        }
        if let failure, !hasTornBatch { throw failure }
        return LogRepair(action: .cut, log: log, offset: reader.offset)
    }

    /// Adds an entry to the in-memory tail of the log, which becomes `history`.
    ///
    /// Entries up to the snapshot's zxid are kept only if they are from the snapshot's epoch. An
    /// epoch has a single leader, so those entries must be part of the snapshot's history. Entries
    /// of an earlier epoch may never have been committed, if the snapshot came from another server.
    private mutating func remember(_ zxid: Zxid, _ reader: LogReader) {
        if let last = recent.last, zxid <= last { return }
        if let start, zxid <= start.zxid && zxid.epoch != start.zxid.epoch { return }
        recent.append(Proposal(zxid: zxid, bytes: reader.payload))
    }

    private mutating func apply<Files: FileSystem & ~Copyable>(
        _ entry: LogEntry, of log: LogFile, at offset: Int, to tree: inout DataTree,
        _ files: borrowing Files
    ) throws(StorageError) {
        let zxid = entry.header.zxid
        let last = tree.lastProcessedZxid
        if zxid <= last { return }
        let hasGap = zxid.epoch != last.epoch && last < recordedEnd(before: zxid.epoch)
        let expected = hasGap ? last.next : zxid.successor(of: last)
        guard zxid == expected else {
            let snapshot = missed.map { " (\($0.reason.message))" } ?? ""
            throw StorageError(
                .missing,
                "\(files.directory)/\(log.name) continues with \(zxid) at offset \(offset) where "
                    + "\(expected) should follow \(last): the transactions between are missing; "
                    + "restore the logs or the snapshot that held them\(snapshot)", file: log.name,
                offset: offset)
        }
        tree.apply(entry.header, entry.txn)
        if tree.estimatedMemoryBytes > settings.maximumTreeBytes { throw .treeTooLarge }
        replayed += 1
        logs[logs.count - 1].count += 1
        digests.replayed(entry, tree.digest)
    }

    func recordedEnd(before epoch: UInt32) -> Zxid {
        settings.summary?.lineage.end(before: epoch) ?? .zero
    }

    /// The last transaction that the lineage file records as committed.
    private var recordedCommit: Zxid {
        guard let noted = settings.summary?.committed else { return .none }
        return noted.counter > 0 ? noted : recordedEnd(before: noted.epoch)
    }

    /// Throws if the logs end before the commit point in the lineage file. Without this check,
    /// losing the end of a log would look like an unacknowledged write.
    func checkCommitted<Files: FileSystem & ~Copyable>(
        _ last: Zxid, _ files: borrowing Files
    ) throws(StorageError) {
        let committed = recordedCommit
        guard last < committed else { return }
        throw StorageError(
            .missing,
            "the logs in \(files.directory) end at \(last), but \(committed) was committed; check that "
                + "dataLogDir is right and its disk mounted. If the only voter has lost its log, restore a "
                + "backup, or give up those writes with aviary data repair")
    }

    // MARK: Repairing the last log

    /// Applies the repairs, and syncs the last log: a killed server may have written to it without
    /// syncing.
    mutating func carryOut<Files: FileSystem & ~Copyable>(
        _ repairs: [LogRepair], _ files: inout Files
    ) throws(StorageError) {
        // A log without padding counts as complete, so its entries have to be durable first.
        if !repairs.isEmpty { try syncLastLog(&files) }
        for repair in repairs {
            let name = repair.log.name
            switch repair.action {
            case .remove:
                try files.remove(name)
                findings.notice("removed \(name), which holds no transaction")
            case .cut: try cut(repair, &files)
            case .mark:
                let mark = [LogFormat.terminator]
                try files.write(mark.raw, to: name, at: repair.offset - 1)
                try files.truncate(name, to: repair.offset)
                findings.notice("completed the last entry of \(name), which lacked its end mark")
            case .shorten: _ = try shorten(repair, &files)
            }
        }
        try syncLastLog(&files)
        try files.syncDirectory()
    }

    private func syncLastLog<Files: FileSystem & ~Copyable>(
        _ files: inout Files
    ) throws(StorageError) {
        guard let last = LogFile.sorted(try files.list()).last else { return }
        try files.sync(last.name)
        try files.close(last.name)
    }

    /// Truncates a log before a torn entry, and saves the removed bytes if there is room.
    private mutating func cut<Files: FileSystem & ~Copyable>(
        _ repair: LogRepair, _ files: inout Files
    ) throws(StorageError) {
        let name = repair.log.name
        let copy = FileNames.torn(name, at: repair.offset)
        var window = FileWindow(name: name, size: repair.log.size)
        let end = try window.endOfContent(files, from: repair.offset) ?? repair.offset
        var outcome = "kept it as \(copy)"
        do throws(StorageError) {
            try FileCopy.copy(repair.offset..<end, of: repair.log, to: copy, in: &files)
        } catch {
            guard error.isOutOfSpace else { throw error }
            try files.removeDurably([copy])
            outcome = "the disk has no room for a copy"
        }
        try files.syncDirectory()
        guard try shorten(repair, &files) else { return }
        let what = hasTornBatch ? "batch" : "entry, which was never acknowledged,"
        findings.notice(
            "truncated a torn \(what) from \(name) at "
                + "offset \(repair.offset); \(outcome)")
    }

    /// Truncates a log if possible. A read-only log, such as another user's, can stay as it is: new
    /// entries go to another file, and recovery accepts an untruncated tail in earlier logs too.
    ///
    /// - Returns: whether the log was truncated.
    private mutating func shorten<Files: FileSystem & ~Copyable>(
        _ repair: LogRepair, _ files: inout Files
    ) throws(StorageError) -> Bool {
        do throws(StorageError) {
            try files.truncate(repair.log.name, to: repair.offset)
            return true
        } catch {
            if error.code != .failed { throw error }
            findings.notice("could not truncate \(repair.log.name): \(error.message)")
            return false
        }
    }
}
