package import AviaryCore
package import AviaryWire

/// Changes to a learner's stored history that synchronization with a leader requires.
extension TransactionLog where Files: ~Copyable {
    /// Call before appending a member's transaction. Ensures that Apache's server can start on this
    /// directory even if the transaction is the first of an epoch that is not yet saved in
    /// `currentEpoch`. Does nothing if the epoch is the same as the previous transaction's.
    ///
    /// - Parameter epochFiles: the directory of `EpochFiles`.
    package mutating func enterEpoch(
        of zxid: Zxid, announcingIn epochFiles: inout Files
    ) throws(StorageError) {
        if zxid.epoch == lastZxid.epoch { return }
        try flush()
        try EpochFiles.announce(Int64(zxid.epoch), after: lastZxid, in: &epochFiles)
    }

    /// Drops everything after a transaction, from log and snapshots.
    ///
    /// Later data is removed newest first, snapshots before logs, so a crash leaves a prefix of the
    /// old history that reaches at least this zxid. The tree must then be recovered again. Source:
    /// FileTxnLog.truncate, ZooKeeper 3.9.5, which keeps the snapshots and hence the data that it
    /// should drop (pitfall H.1), and does not check that the transaction exists.
    ///
    /// - Returns: the saved copy of the dropped data; nil if nothing was dropped.
    /// - Throws: `missing`, with nothing changed, if log and snapshots do not lead to exactly this
    ///   transaction. After any error the server must not continue with its in-memory state.
    @discardableResult
    package mutating func truncate(
        after zxid: Zxid, in snapshots: inout SnapshotStore<Files>
    ) throws(StorageError) -> ReplacedFiles? {
        try roll()
        let number = try ReplacedFiles.next(snapshots.files, logs: files)
        // Apply the retention limit before the truncation as well as after it, because an
        // interrupted truncation may have left an extra set of replaced files.
        try ReplacedFiles.trim(to: snapshots.maximumReplacements, &snapshots.files, logs: &files)
        try snapshots.replaceAll(after: zxid, number)
        try cut(after: zxid, number)
        restart(after: zxid)
        try ReplacedFiles.trim(to: snapshots.maximumReplacements, &snapshots.files, logs: &files)
        return try ReplacedFiles(number: number, snapshots.files, logs: files)
    }

    /// Replaces all stored data with a leader's snapshot; the log restarts after it.
    ///
    /// A crash leaves either all the old data or only the snapshot.
    ///
    /// - Parameter didWrite: called with the size of each chunk, so that the caller can throttle
    ///   the write.
    /// - Returns: the files that were set aside; nil if there were none, or if they held only an
    ///   earlier snapshot from a leader, which is deleted.
    /// - Throws: if the disk fails. The call may be retried, but nothing else may be done until it
    ///   succeeds: the old log may be gone.
    @discardableResult
    package mutating func replace(
        with snapshot: TreeSnapshot, in snapshots: inout SnapshotStore<Files>,
        didWrite: (Int) -> Void = { _ in }
    ) throws(StorageError) -> ReplacedFiles? {
        try roll()
        let replaced = try snapshots.install(snapshot, after: lastZxid, didWrite: didWrite)
        restart(after: snapshot.zxid)
        return replaced
    }

    /// - Precondition: no file is open.
    private mutating func cut(after zxid: Zxid, _ number: Int) throws(StorageError) {
        let logs = LogFile.sorted(try files.list())
        // Newest first, syncing each: a gap between logs would fail the next startup.
        for log in logs.reversed() where log.zxid > zxid {
            try ReplacedFiles.replace(log.name, number, in: &files)
            try files.syncDirectory()
        }
        for log in logs.reversed() where log.zxid <= zxid {
            let end = try end(of: log, after: zxid)
            if end > LogFormat.headerByteCount {
                try keepEnd(of: log, from: end, after: zxid, number)
                try files.truncate(log.name, to: end)
                try files.sync(log.name)
                try files.close(log.name)
                break
            }
            // This log was created, but no entry was written to it.
            try files.remove(log.name)
        }
        try files.syncDirectory()
    }

    /// The end offset of the last entry to keep in a log.
    private func end(of log: LogFile, after zxid: Zxid) throws(StorageError) -> Int {
        var reader = LogReader(log)
        guard try reader.checkHeader(files) else { return 0 }
        while true {
            let start = reader.offset
            guard case .entry(let entry) = try reader.next(files), entry.header.zxid <= zxid else {
                return start
            }
            // Stop here: later entries may be corrupt.
            if entry.header.zxid == zxid { return reader.offset }
        }
    }

    /// Copies the tail of a log to a separate file before the log is truncated. A failed copy is
    /// ignored, since the leader's history is authoritative.
    private mutating func keepEnd(
        of log: LogFile, from offset: Int, after zxid: Zxid, _ number: Int
    ) throws(StorageError) {
        let name = ReplacedFiles.name(
            FileNames.log(firstZxid(of: log, at: offset) ?? zxid.next), number)
        do throws(StorageError) {
            var window = FileWindow(name: log.name, size: log.size)
            guard let end = try window.endOfContent(files, from: offset) else { return }
            try FileCopy.copy(
                offset..<end, of: log, to: name, startingWith: LogFormat.header, in: &files)
            try files.syncDirectory()
        } catch {
            if try files.list().contains(where: { $0.name == name }) { try files.remove(name) }
        }
    }

    /// The zxid of the entry at `offset`; nil if no entry can be read there.
    private func firstZxid(of log: LogFile, at offset: Int) -> Zxid? {
        var reader = LogReader(log, at: offset)
        do throws(StorageError) {
            switch try reader.next(files) {
            case .entry(let entry), .unmarked(let entry): return entry.header.zxid
            case .end, .torn: return nil
            }
        } catch {
            return nil
        }
    }
}
