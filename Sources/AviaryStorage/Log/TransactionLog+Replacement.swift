package import AviaryCore
package import AviaryWire

/// What a leader may ask of a learner's past.
extension TransactionLog where Files: ~Copyable {
    /// To be called before a member's transaction is appended: sees that Apache's server will start on
    /// what is there, also if the transaction is the first of an epoch that is not saved as current yet.
    /// Within an epoch it does nothing.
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
    /// What is later goes from its end on, first the snapshots and then the log: after a crash there
    /// is what was before, or a beginning of it that ends no earlier than it should. The tree is to
    /// be recovered anew.
    /// Source: FileTxnLog.truncate, ZooKeeper 3.9.5, which keeps the snapshots and so what it was to
    /// drop (pitfall H.1), and does not see whether the transaction is there at all.
    ///
    /// - Returns: where a copy of what was dropped is; nil if that was nothing.
    /// - Throws: `missing`, with nothing changed, if log and snapshots do not lead to exactly this
    ///   transaction. After any error the server must not go on with what it has in memory.
    @discardableResult
    package mutating func truncate(
        after zxid: Zxid, in snapshots: inout SnapshotStore<Files>
    ) throws(StorageError) -> ReplacedFiles? {
        try roll()
        let number = try ReplacedFiles.next(snapshots.files, logs: files)
        // An interrupted truncation leaves one set too many.
        try ReplacedFiles.trim(to: ReplacedFiles.maximumCount, &snapshots.files, logs: &files)
        try snapshots.replaceAll(after: zxid, number)
        try cut(after: zxid, number)
        restart(after: zxid)
        try ReplacedFiles.trim(to: ReplacedFiles.maximumCount, &snapshots.files, logs: &files)
        return try ReplacedFiles(number: number, snapshots.files, logs: files)
    }

    /// Makes a snapshot that a leader sent all there is; the log begins anew behind it.
    ///
    /// A crash leaves either all that was there before or the snapshot alone.
    ///
    /// - Parameter didWrite: called with the bytes of each piece, so that it can take its time.
    /// - Returns: where everything else is now; nil if there was nothing, or no more than an earlier
    ///   snapshot of a leader.
    /// - Throws: if the disk fails. It may be tried again, but nothing else may be done before it has
    ///   succeeded: the old log may be gone.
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
        // The newest first, each for good: a log that is missing among others ends the next start.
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
            // Begun, and never written to.
            try files.remove(log.name)
        }
        try files.syncDirectory()
    }

    /// Where in a log the last entry ends that is to stay.
    private func end(of log: LogFile, after zxid: Zxid) throws(StorageError) -> Int {
        var reader = LogReader(log)
        guard try reader.checkHeader(files) else { return 0 }
        while true {
            let start = reader.offset
            guard case .entry(let entry) = try reader.next(files), entry.header.zxid <= zxid else {
                return start
            }
            // What is behind it may be damaged.
            if entry.header.zxid == zxid { return reader.offset }
        }
    }

    /// Copies what is about to be cut off a log into one of its own. Where that fails there is no copy:
    /// the leader's history is what counts.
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

    /// Nil if no entry can be read there.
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
