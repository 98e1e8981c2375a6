package import AviaryWire

/// The snapshot and the logs that a restart needs in order to rebuild what a running server has stored.
///
/// A listing alone cannot show that a log is missing, so the server records each log that it writes.
package struct NeededFiles: Hashable, Sendable {
    /// Needed files that do not exist.
    package struct Loss: Hashable, Sendable {
        package let names: [String]
        /// A new snapshot makes up for them only if it has this transaction.
        package let last: Zxid
        /// Whether the server still appends to one of them.
        package let includesOpenLog: Bool
    }

    private struct Log: Hashable, Sendable {
        let first: Zxid
        var last: Zxid
    }

    private var snapshot: SnapshotFile
    /// Oldest first.
    private var logs: [Log] = []
    /// The zxid in the name of the open log; nil if the next transaction opens a new one.
    private var openLog: Zxid?

    /// For complete files that end at `last`, of which none is open. Nil if they have no snapshot.
    package init?(among names: [String], upTo last: Zxid) {
        let entries = names.map { FileEntry(name: $0, size: 0) }
        guard let snapshot = SnapshotFile.sorted(entries).last else { return nil }
        self.snapshot = snapshot

        // Without reading a log, all that is known is that it ends before the next one.
        let starts = LogFile.sorted(entries).map(\.zxid)
        let ends = starts.dropFirst().map { Zxid($0.rawValue - 1) } + [last]
        logs = zip(starts, ends).map { Log(first: $0, last: min($1, last)) }
    }

    /// Records the state of the log after it was synced or rolled.
    package mutating func note(_ newest: NewestLog, isOpen: Bool) {
        if logs.last?.first == newest.first {
            logs[logs.count - 1].last = newest.reached
        } else {
            logs.append(Log(first: newest.first, last: newest.reached))
        }
        openLog = isOpen ? newest.first : nil
    }

    /// Forgets the files that the newest snapshot among these makes needless.
    package mutating func advance(among names: [String]) {
        let entries = names.map { FileEntry(name: $0, size: 0) }
        if let newest = SnapshotFile.sorted(entries).last, newest.zxid >= snapshot.zxid {
            snapshot = newest
        }
        logs.removeAll { [snapshot, openLog] in $0.last <= snapshot.zxid && $0.first != openLog }
    }

    /// Takes logs and snapshots out of use that have been emptied, as by a tool that rotates text logs. They
    /// then count as deleted. A log is kept as a torn one, since the server may have written to it since.
    ///
    /// - Returns: whether there were any.
    package func discardEmptied<Files: FileSystem & ~Copyable>(
        snapshots files: inout Files, logs logFiles: inout Files
    ) throws(StorageError) -> Bool {
        let hasEmptiedLog = logs.contains { Self.isEmptied(FileNames.log($0.first), in: logFiles) }
        guard Self.isEmptied(snapshot.name, in: files) || hasEmptiedLog else { return false }

        // An older one would stop the next start too. A later log may not have its header yet.
        let last = logs.last?.first ?? snapshot.zxid
        for log in LogFile.sorted(try logFiles.list())
        where log.zxid <= last && Self.isEmptied(log.name, in: logFiles) {
            try logFiles.rename(log.name, to: FileNames.torn(log.name, at: 0))
        }
        for file in try SnapshotFile.all(in: files) where file.size == 0 {
            try files.remove(file.name)
        }
        return true
    }

    /// A write to an open log leaves zeros in place of what was cut off.
    private static func isEmptied<Files: FileSystem & ~Copyable>(
        _ name: String, in files: borrowing Files
    ) -> Bool {
        (try? files.read(name, at: 0, count: LogFormat.headerByteCount))?.allSatisfy { $0 == 0 }
            == true
    }

    /// Nil if all needed files are among these. The listing must be later than the last `note`.
    package func loss(among names: [String]) -> Loss? {
        var needed = self
        needed.advance(among: names)
        let present = Set(names)
        let lostLogs = needed.logs.filter { !present.contains(FileNames.log($0.first)) }
        let lostSnapshots = present.contains(needed.snapshot.name) ? [] : [needed.snapshot.name]
        if lostLogs.isEmpty, lostSnapshots.isEmpty { return nil }

        return Loss(
            names: lostSnapshots + lostLogs.map { FileNames.log($0.first) },
            last: max(needed.snapshot.zxid, lostLogs.last?.last ?? .zero),
            includesOpenLog: lostLogs.contains { $0.first == openLog })
    }
}
