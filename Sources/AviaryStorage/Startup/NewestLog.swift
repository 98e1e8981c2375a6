package import AviaryWire

/// A standalone server's record of its newest log, in the file `newest-log` beside its snapshots.
///
/// Data without its newest log looks complete, so the server would start and lose acknowledged
/// writes. A member needs no such record, because it has its commit point in `LineageFile`.
///
/// The file has one line, such as `log.65 0x9a`. It is written only after that transaction is durable,
/// so a crash can leave it outdated, but never ahead of the log.
package struct NewestLog: Hashable, Sendable {
    package static let fileName = StateFile.newestLog.name

    /// The zxid in the log's name.
    package let first: Zxid
    /// A transaction that the data has reached. Only a snapshot that has it can stand in for the log.
    let reached: Zxid

    package var name: String { FileNames.log(first) }

    init(first: Zxid, reached: Zxid) {
        self.first = first
        self.reached = reached
    }

    /// Nil if the text is corrupt, or if the server has had no log.
    package init?(text: String) {
        let words = text.prefix { !$0.isNewline }.split(separator: " ")
        guard words.count == 2,
            let first = FileNames.zxid(in: words[0], prefix: FileNames.logPrefix),
            let reached = FileNames.zxid(in: words[1], prefix: "0x")
        else { return nil }
        self.init(first: first, reached: reached)
    }

    private var text: String { "\(name) \(reached)\n" }

    /// Whether these files include neither this log, nor a later log or snapshot.
    ///
    /// The log's length does not matter, since a copy of a running server lacks the last writes. Later
    /// files come from a server that keeps no record, such as Apache's, which may have purged this log.
    package func isMissing(among names: [String]) -> Bool {
        let entries = names.map { FileEntry(name: $0, size: 0) }
        return !LogFile.sorted(entries).contains { $0.zxid >= first }
            && !SnapshotFile.sorted(entries).contains { $0.zxid >= reached }
    }

    /// Records the newest log after a recovery that ended at `last`, and returns when that is durable.
    package static func save<Files: FileSystem & ~Copyable>(
        upTo last: Zxid, of logFiles: borrowing Files, in files: inout Files
    ) throws(StorageError) {
        let newest = LogFile.sorted(try logFiles.list()).last
        let text = newest.map { NewestLog(first: $0.zxid, reached: last).text } ?? ""

        // Overwriting needs no space, so the server can restart on a full disk.
        do throws(StorageError) {
            let bytes = Array(text.utf8)
            try files.write(bytes.raw, to: fileName, at: 0)
            try files.truncate(fileName, to: bytes.count)
            try files.sync(fileName)
            try files.close(fileName)
        } catch {
            // The file does not exist yet, or belongs to another user.
            try files.replace(fileName, with: text)
        }
    }

    /// Overwrites the file that `save` has made, without a sync, so that the log does not wait for the
    /// disk of the snapshots. Zxids only grow, so the line is never shorter than the previous one.
    package func note<Files: FileSystem & ~Copyable>(in files: inout Files) throws(StorageError) {
        let bytes = Array(text.utf8)
        try files.write(bytes.raw, to: Self.fileName, at: 0)
        try files.close(Self.fileName)
    }
}
