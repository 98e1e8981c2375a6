import AviaryCore
import AviaryWire
import Zab

/// What is to be put right in the last log, once everything could be read.
package struct LogRepair: Hashable, Sendable {
    package enum Action: Hashable, Sendable {
        /// It holds no entry.
        case remove
        /// An entry was not written to its end.
        case cut
        /// Only the end mark of the last entry is missing; `offset` is behind it.
        case mark
        /// All entries are whole; the room that was reserved is given back.
        case shorten
    }

    package let action: Action
    let log: LogFile
    package let offset: Int

    package var file: String { log.name }

    /// Why a start ends if other logs follow this one; nil if it goes on.
    ///
    /// The end of an earlier log may be torn: the server that went on after the crash had not
    /// acknowledged that entry. It may not be missing as a whole.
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

/// What a log was found to be.
private struct LogEnd {
    let log: LogFile
    let repair: LogRepair?

    var hasEntries: Bool { (repair?.offset ?? log.size) > LogFormat.headerByteCount }
}

extension Recovery {
    /// Applies what the logs have after the snapshot.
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
            ends.append(LogEnd(log: log, repair: try replay(log, into: &tree, files)))
        }
        return try repairs(of: ends, in: files.directory)
    }

    /// The last log that holds anything is where the last write was; those behind it go.
    ///
    /// A member may have begun a log for an epoch of which it holds nothing in the end, and go on with
    /// what was before that epoch, in a log with a lower name.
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
                notes.append("\(end.log.name) ends in a torn entry at \(repair.offset)")
            }
        }
        return repairs
    }

    private mutating func replay<Files: FileSystem & ~Copyable>(
        _ log: LogFile, into tree: inout DataTree, _ files: borrowing Files
    ) throws(StorageError) -> LogRepair? {
        let limit = settings.limit ?? Zxid(.max)
        var reader = LogReader(log)
        return try reader.readAll(files) { entry, offset, reader throws(StorageError) in
            if entry.header.zxid > limit { return false }
            if settings.historyLimit > 0 { remember(entry.header.zxid, reader) }
            try apply(entry, of: log, at: offset, to: &tree, files)
            // What is behind the limit may be damaged.
            return entry.header.zxid < limit
        }
    }

    /// Keeps an entry for the history.
    ///
    /// Of what is before the snapshot, only its own epoch counts: one leader made all of that, in
    /// order. What the log has of an earlier epoch may never have been committed, if the snapshot came
    /// from another server.
    private mutating func remember(_ zxid: Zxid, _ reader: LogReader) {
        if let last = recent.last, zxid <= last { return }
        if let start, zxid <= start.zxid && zxid.epoch != start.zxid.epoch { return }
        recent.append(LoggedEntry(zxid: zxid, payload: reader.payload))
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

    /// A lost tail looks like a write that was never acknowledged, unless the member knows better.
    func checkCommitted<Files: FileSystem & ~Copyable>(
        _ last: Zxid, _ files: borrowing Files
    ) throws(StorageError) {
        guard let noted = settings.summary?.committed else { return }
        let committed = noted.counter > 0 ? noted : recordedEnd(before: noted.epoch)
        guard last < committed else { return }
        throw StorageError(
            .missing,
            "the logs in \(files.directory) end at \(last), but \(committed) was committed; check that "
                + "dataLogDir is right and its disk mounted")
    }

    // MARK: Putting the last log right

    /// Afterwards the last log, as it was read, would outlive a crash: a server that was killed may have
    /// written to it and not synced.
    mutating func carryOut<Files: FileSystem & ~Copyable>(
        _ repairs: [LogRepair], _ files: inout Files
    ) throws(StorageError) {
        for repair in repairs {
            let name = repair.log.name
            switch repair.action {
            case .remove:
                try files.remove(name)
                notes.append("removed \(name), which holds no transaction")
            case .cut: try cut(repair, &files)
            case .mark:
                let mark = [LogFormat.terminator]
                try files.write(mark.raw, to: name, at: repair.offset - 1)
                try files.truncate(name, to: repair.offset)
                notes.append("completed the last entry of \(name), which lacked its end mark")
            case .shorten: _ = try shorten(repair, &files)
            }
        }
        if let last = LogFile.sorted(try files.list()).last {
            try files.sync(last.name)
            try files.close(last.name)
        }
        try files.syncDirectory()
    }

    /// Ends a log before an entry that was not written to its end, and keeps what is cut off.
    private mutating func cut<Files: FileSystem & ~Copyable>(
        _ repair: LogRepair, _ files: inout Files
    ) throws(StorageError) {
        let name = repair.log.name
        let copy = FileNames.torn(name, at: repair.offset)
        var window = FileWindow(name: name, size: repair.log.size)
        let end = try window.endOfContent(files, from: repair.offset) ?? repair.offset
        try FileCopy.copy(repair.offset..<end, of: repair.log, to: copy, in: &files)
        try files.syncDirectory()
        guard try shorten(repair, &files) else { return }
        notes.append(
            "truncated a torn entry, which was never acknowledged, from \(name) at "
                + "offset \(repair.offset); kept it as \(copy)")
    }

    /// A log that may only be read, since it is another user's, can stay as it is: whatever follows goes
    /// into another, and an earlier log may end in any way that this one does.
    ///
    /// - Returns: whether it is shorter now.
    private mutating func shorten<Files: FileSystem & ~Copyable>(
        _ repair: LogRepair, _ files: inout Files
    ) throws(StorageError) -> Bool {
        do throws(StorageError) {
            try files.truncate(repair.log.name, to: repair.offset)
            return true
        } catch {
            if error.code != .failed { throw error }
            notes.append("could not truncate \(repair.log.name): \(error.message)")
            return false
        }
    }
}
