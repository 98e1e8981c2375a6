import AviaryCore
package import AviaryWire
package import NIOCore

/// Appends a stream's transactions to a continuous backup, which is an ordinary data directory.
///
/// The `SelfContainedMark` is the commit record: it is written after the log is synced, and its third
/// line is the cursor. Anything unreadable after the marked transaction is an interrupted write.
package struct BackupLog<Files: FileSystem & ~Copyable>: ~Copyable {
    private var log: TransactionLog<Files>
    /// The position after everything that was appended.
    package private(set) var cursor: FeedCursor
    /// The bytes appended since the last `commit`.
    package private(set) var pendingBytes = 0

    /// The first transaction of the open log; nil if none is open.
    private var openLog: Zxid?
    private var checkpoints: [Checkpoint]
    /// The last transaction and its time; nil if no log has it.
    private var lastLogged: Checkpoint?
    private var confirmation: Checkpoint?

    /// The backup has every write before this time, in milliseconds since 1970; nil if unknown.
    package var completeUntil: Int64? {
        confirmation?.zxid == lastZxid ? confirmation?.milliseconds : lastLogged?.milliseconds
    }

    /// The last transaction, or the zxid of the snapshot if none follows it.
    package var lastZxid: Zxid { log.lastZxid }

    /// The cursor in a directory's mark; nil if the directory is not a continuous backup.
    package static func cursor(in files: borrowing Files) throws(StorageError) -> FeedCursor? {
        try SelfContainedMark.line(2, in: files).flatMap { FeedCursor($0) }
    }

    /// Turns a directory with one snapshot, of the tree at the cursor, into a continuous backup.
    ///
    /// - Parameter takenAt: the snapshot's time, in milliseconds since 1970.
    package static func begin(
        at cursor: FeedCursor, takenAt: Int64?, remark: String, in files: inout Files
    ) throws(StorageError) {
        if let takenAt {
            try CheckpointFile.save([Checkpoint(cursor.zxid, milliseconds: takenAt)], in: &files)
        }
        try SelfContainedMark.write(upTo: cursor.zxid, remark: "\(remark)\n\(cursor)", in: &files)
    }

    /// Resumes after the last intact entry, and removes what a crash has left behind it.
    ///
    /// - Throws: `missing` if the files end before the mark.
    package init(resuming files: consuming Files, from marked: FeedCursor) throws(StorageError) {
        let promised = try SelfContainedMark.end(in: files)
        let tail = try Self.cutTail(after: promised ?? .zero, history: marked.history, in: &files)
        let last = tail?.cursor
        let reached = max(last?.zxid ?? .none, try SnapshotFile.all(in: files).last?.zxid ?? .none)
        try SelfContainedMark.check(reached, reaches: promised, in: files)
        for entry in try files.list() where SnapshotFile(unfinished: entry) != nil {
            try files.remove(entry.name)
        }
        var checkpoints = try CheckpointFile.load(from: files)
        let confirmation = try SelfContainedMark.confirmation(in: files)
        let lastLogged = tail.flatMap {
            $0.cursor.zxid == reached ? Checkpoint(reached, milliseconds: $0.time) : nil
        }
        try Self.record(lastLogged, &checkpoints, in: &files)
        self.checkpoints = checkpoints
        self.confirmation = confirmation
        self.lastLogged = lastLogged
        cursor = marked
        if let last, last.zxid > marked.zxid { cursor = last }
        log = TransactionLog(
            files: files, preallocateBytes: 0, sizeLimitBytes: 0, lastZxid: reached)
    }

    private static func record(
        _ end: Checkpoint?, _ checkpoints: inout [Checkpoint], in files: inout Files
    ) throws(StorageError) {
        guard let end, end.zxid != checkpoints.last?.zxid else { return }
        checkpoints.append(end)
        try CheckpointFile.save(checkpoints, in: &files)
    }

    /// - Returns: the position and time of the last intact entry. Nothing is cut if that is before `promised`.
    private static func cutTail(
        after promised: Zxid, history: UInt64, in files: inout Files
    ) throws(StorageError) -> (cursor: FeedCursor, time: Int64)? {
        let unknown = FeedCursor(history: history, zxid: .zero, digest: nil)
        for file in LogFile.sorted(try files.list()).reversed() {
            var reader = LogReader(file)
            var (last, end, time): (FeedCursor?, Int, Int64) = (nil, 0, 0)
            do throws(StorageError) {
                let hasHeader = try reader.checkHeader(files)
                while hasHeader, case .entry(let entry) = try reader.next(files) {
                    last = FeedCursor(history: history, of: entry, after: last ?? unknown)
                    (end, time) = (reader.offset, entry.header.time)
                }
            } catch {
                if error.code != .corrupt { throw error }
            }
            if last?.zxid ?? .none < promised, file.zxid <= promised {
                return last.map { ($0, time) }
            }
            guard let last else {
                try files.removeDurably([file.name])
                continue
            }
            try files.truncate(file.name, to: end)
            try files.sync(file.name)
            try files.close(file.name)
            return (last, time)
        }
        return nil
    }

    /// Appends a piece of the type `entries`.
    ///
    /// - Returns: false, with nothing appended, unless its entries continue the backup up to `next`.
    package mutating func append(_ piece: ByteBuffer, upTo next: FeedCursor) -> Bool {
        var (rest, last, time) = (piece, cursor.zxid, Int64(0))
        var entries: [Proposal] = []
        while rest.readableBytes > 0 {
            guard let count = rest.readInteger(as: Int32.self),
                let payload = rest.readSlice(length: Int(count))
            else { return false }
            var reader = JuteReader(payload.readableBytesSpan)
            guard let header = try? LogEntry(from: &reader).header, header.zxid > last,
                header.zxid.follows(last)
            else { return false }
            entries.append(Proposal(zxid: header.zxid, bytes: payload))
            (last, time) = (header.zxid, header.time)
        }
        guard last == next.zxid else { return false }
        for entry in entries {
            log.append(zxid: entry.zxid, payload: entry.bytes.readableBytesSpan)
        }
        openLog = openLog ?? entries.first?.zxid
        if !entries.isEmpty { lastLogged = Checkpoint(last, milliseconds: time) }
        cursor = next
        pendingBytes += piece.readableBytes
        return true
    }

    /// Takes the cursor of a progress mark, which may have moved on to a new epoch.
    ///
    /// - Parameter confirmedAt: a time at which the ensemble had nothing after that cursor.
    package mutating func advance(to next: FeedCursor, confirmedAt: Int64?) {
        if next.zxid == cursor.zxid || next.zxid > cursor.zxid && next.zxid.beginsEpoch {
            cursor = next
            if let confirmedAt { confirmation = Checkpoint(lastZxid, milliseconds: confirmedAt) }
        }
    }

    /// Makes everything durable, and advances the mark.
    ///
    /// - Throws: `missing` if the open log is gone.
    package mutating func commit(remark: String) throws(StorageError) {
        try log.flush()
        // Writes to a deleted file would succeed.
        if let name = openLog.map(FileNames.log),
            (try? log.files.read(name, at: 0, count: 1)) == nil, try !log.files.contains(name)
        {
            throw StorageError(.missing, "\(log.files.directory)/\(name) has been deleted")
        }
        try SelfContainedMark.write(
            upTo: log.lastZxid, remark: "\(remark)\n\(cursor)", confirmation: confirmation,
            in: &log.files)
        pendingBytes = 0
    }

    /// Closes the current log, so that a snapshot can be made of everything so far.
    package mutating func roll() throws(StorageError) {
        try log.roll()
        openLog = nil
        try Self.record(lastLogged, &checkpoints, in: &log.files)
    }

    /// Drops the checkpoints of deleted files. While the history is too short, one stays as evidence that it
    /// once began earlier.
    ///
    /// - Returns: whether there is such evidence.
    package mutating func pruneCheckpoints(isTooShort: Bool) throws(StorageError) -> Bool {
        let oldest = try SnapshotFile.all(in: log.files).first?.zxid ?? .zero
        let count = checkpoints.count { $0.zxid < oldest }
        let obsolete = count - (isTooShort ? 1 : 0)
        if obsolete > 0 {
            checkpoints.removeFirst(obsolete)
            try CheckpointFile.save(checkpoints, in: &log.files)
        }
        return isTooShort && count > 0
    }
}

extension SnapshotStore where Files: ~Copyable {
    /// Writes a snapshot of the tree after a logged transaction, by replaying the logs on the newest
    /// snapshot. That also proves that the files can be restored.
    ///
    /// - Throws: `corrupt` or `missing` if they cannot.
    package mutating func compact(
        upTo zxid: Zxid, _ settings: Recovery.Settings
    ) throws(StorageError) {
        var settings = settings
        (settings.limit, settings.keepsOrphans) = (zxid, true)
        var recovery = Recovery(settings)
        let tree = try recovery.dryRun(snapshots: files, logs: logFiles)
        guard tree.lastProcessedZxid == zxid else {
            throw StorageError(
                .missing,
                "the logs in \(files.directory) lead to \(tree.lastProcessedZxid), not to \(zxid)")
        }
        if let mismatch = recovery.digests.notes.first { throw StorageError(.corrupt, mismatch) }
        try write(tree.snapshot)
    }

    /// Removes the log before the oldest snapshot. A purge keeps it, since a server's log may reach past its
    /// snapshot, but a backup's log is rolled exactly there.
    package mutating func removeLogsBeforeSnapshots() throws(StorageError) {
        guard let oldest = try SnapshotFile.all(in: files).first else { return }
        for log in LogFile.sorted(try logFiles.list()) where log.zxid <= oldest.zxid {
            try logFiles.remove(log.name)
        }
    }

    /// The size of the files that a backup's newest `count` intact snapshots do not need.
    package mutating func expendableBytes(keeping count: Int) throws(StorageError) -> Int {
        let snapshots = try SnapshotFile.all(in: files)
        let kept = newestIntact(count, of: snapshots)
        guard kept.count == count else { return 0 }
        let start = kept.last?.zxid ?? Zxid(.max)
        return snapshots.filter { $0.zxid < start }.reduce(0) { $0 + $1.size }
            + LogFile.sorted(try logFiles.list()).filter { $0.zxid <= start }.reduce(0) {
                $0 + $1.size
            }
    }

    /// Deletes a backup's oldest snapshot and its logs, unless fewer than `count` intact snapshots would remain.
    package mutating func dropOldest(keeping count: Int) throws(StorageError) -> Bool {
        let snapshots = try SnapshotFile.all(in: files)
        guard newestIntact(count, of: Array(snapshots.dropFirst())).count == count else {
            return false
        }
        try files.remove(snapshots[0].name)
        try removeLogsBeforeSnapshots()
        return true
    }

    /// The newest snapshot, and the size of the logs that begin after it.
    package func newest() throws(StorageError) -> (
        name: String, zxid: Zxid, bytes: Int, logBytes: Int
    )? {
        guard let snapshot = try SnapshotFile.all(in: files).last else { return nil }
        let later = LogFile.sorted(try logFiles.list()).filter { $0.zxid > snapshot.zxid }
        return (snapshot.name, snapshot.zxid, snapshot.size, later.reduce(0) { $0 + $1.size })
    }
}
