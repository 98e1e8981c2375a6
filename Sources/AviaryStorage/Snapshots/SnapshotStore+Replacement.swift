package import AviaryCore
import AviaryWire

extension SnapshotStore where Files: ~Copyable {
    /// Sets aside every snapshot that may contain transactions after `zxid`, judging by its name,
    /// digest, last zxid and node stats.
    ///
    /// The caller must cancel any pending snapshot of a later tree. Deviation: ZooKeeper 3.9.5
    /// keeps later snapshots when it truncates the log (Tests/Pitfalls.md, H.1).
    ///
    /// - Parameter number: the number for `ReplacedFiles`.
    /// - Throws: `missing`, with nothing changed, if the tree at `zxid` cannot be recovered from
    ///   the remaining snapshots and the logs.
    mutating func replaceAll(after zxid: Zxid, _ number: Int) throws(StorageError) {
        var start: Zxid?
        var later: [SnapshotFile] = []
        for snapshot in SnapshotFile.sorted(try files.list()).reversed() where start == nil {
            if snapshot.zxid > zxid {
                later.append(snapshot)
            } else if let reach = try reach(of: snapshot) {
                if reach > zxid { later.append(snapshot) } else { start = snapshot.zxid }
            }
        }
        guard let start, try LogHistory.leads(from: start, to: zxid, in: logFiles) else {
            throw StorageError(
                .missing,
                "\(files.directory) cannot be truncated to \(zxid), where the leader's history and "
                    + "this one diverge; \(StorageError.remedy(joiningWithout: files.directory))")
        }
        for snapshot in later {
            try ReplacedFiles.replace(snapshot.name, number, in: &files)
        }
        try files.syncDirectory()
        whole.removeAll { later.contains($0) }
    }

    /// The last transaction that a snapshot may hold; nil if the snapshot is corrupt. After an I/O
    /// error the contents are unknown, so the result is the highest possible zxid.
    private func reach(of snapshot: SnapshotFile) throws(StorageError) -> Zxid? {
        do throws(StorageError) {
            guard try SnapshotCheck.looksWhole(snapshot, files) else { return nil }
            var reader = try SnapshotReader(snapshot, in: files)
            return max(snapshot.zxid, try reader.survey(files).reach)
        } catch {
            return error.code == .failed ? Zxid(.max) : nil
        }
    }

    /// Replaces all snapshots and logs with a leader's snapshot; see `Replacement`.
    ///
    /// - Parameter last: the end of the log.
    /// - Returns: the files that were set aside; nil if there were none, or if they held only an
    ///   earlier snapshot from a leader, which is deleted.
    mutating func install(
        _ snapshot: TreeSnapshot, after last: Zxid, didWrite: (Int) -> Void
    ) throws(StorageError) -> ReplacedFiles? {
        // Complete any interrupted attempt first. Otherwise its marker could refer to the new
        // snapshot while that is only half written.
        try Replacement(orderedIn: files)?.complete(&files, logs: &logFiles)
        let number = last == received ? nil : try ReplacedFiles.next(files, logs: logFiles)
        if number != nil {
            try ReplacedFiles.trim(to: maximumReplacements - 1, &files, logs: &logFiles)
        }
        let file = try writeReceived(snapshot, didWrite: didWrite)
        try EpochFiles.announce(Int64(snapshot.zxid.epoch), after: last, in: &files)
        let newest = SnapshotFile.sorted(try files.list()).last?.zxid
        let isLatest = last <= file.zxid && newest ?? Zxid(-1) < file.zxid
        let replacement = Replacement(file, number: number, isLatest: isLatest)
        whole = []
        try replacement.commit(&files)
        try replacement.complete(&files, logs: &logFiles)
        whole = [file]
        received = file.zxid
        guard let number else { return nil }
        return try ReplacedFiles(number: number, files, logs: logFiles)
    }

    /// Writes a snapshot durably under its temporary name. If the disk is full, deletes the files
    /// kept from earlier replacements and retries.
    ///
    /// - Returns: the file under its final name.
    private mutating func writeReceived(
        _ snapshot: TreeSnapshot, didWrite: (Int) -> Void
    ) throws(StorageError) -> SnapshotFile {
        let name = FileNames.snapshot(snapshot.zxid, compression)
        let unfinished = FileNames.unfinished(name)
        do throws(StorageError) {
            var writer = SnapshotWriter<Files>(file: unfinished, compression, isReceived: true)
            try writer.write(snapshot, to: &files, didWrite: didWrite)
            try files.syncDirectory()
            guard let file = SnapshotFile(FileEntry(name: name, size: writer.byteCount)) else {
                preconditionFailure("a snapshot's name is read as it was written")
            }
            return file
        } catch {
            let error = give(up: unfinished, after: error)
            guard error.isOutOfSpace, try freeDiskSpace() else { throw error }
            return try writeReceived(snapshot, didWrite: didWrite)
        }
    }

    /// Deletes all replaced files, and the logs that were kept for a learner, to free disk space.
    ///
    /// - Returns: whether any files were deleted.
    package mutating func freeDiskSpace() throws(StorageError) -> Bool {
        // During a repair, the replaced files may be the only copy of some writes.
        if try files.contains(Repair.marker) { return false }
        let hadSnapshots = try ReplacedFiles.removeAll(&files)
        let logs = LogFile.sorted(try logFiles.list()).filter(exchange(&spared, with: []).contains)
        for log in logs { try logFiles.remove(log.name) }
        return try ReplacedFiles.removeAll(&logFiles) || hadSnapshots || !logs.isEmpty
    }

    /// Recovers from disk, as at startup.
    package mutating func recover(
        with recovery: inout Recovery
    ) throws(StorageError) -> DataTree {
        try recovery.recover(snapshots: &files, logs: &logFiles)
    }
}
