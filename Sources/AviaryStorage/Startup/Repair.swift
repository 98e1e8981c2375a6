import AviaryCore
package import AviaryWire

/// The replacement of a member's damaged files by a leader's data.
///
/// From the repair's first file change until the member has entered an epoch, the file `repairing`
/// records the member's last known commit point. If the member restarts during that time, it finds
/// the file and begins the repair again.
package struct Repair: Sendable {
    package let cause: StorageError
    /// The member's log summary, with the last zxid that it knew to be committed.
    package let known: LogSummary
    let acceptedEpoch: Int64
    private var hasBegun = false

    package static let marker = StateFile.repairing.name

    /// Returns nil if the directory has never belonged to an ensemble member. Such a directory may
    /// hold the only copy of its data, which must not be replaced.
    init?<Files: FileSystem & ~Copyable>(
        after cause: StorageError, recorded: LogSummary?, in files: borrowing Files,
        logs logFiles: borrowing Files
    ) throws(StorageError) {
        let entries = try files.list()
        let logged = Zxid(Int64(LogFile.sorted(try logFiles.list()).last?.zxid.epoch ?? 0) << 32)
        guard try DirectoryKind(of: files).hasEpochs || logged > .zero else { return nil }
        var known =
            try LineageFile.load(last: .zero, named: Self.marker, in: files) ?? recorded
            ?? LogSummary(last: .zero, committed: SnapshotFile.sorted(entries).last?.zxid ?? .zero)
        // A log file proves that a leader established the epoch in the file's name. So the start of
        // that epoch counts as committed, even if no commit point was recorded yet.
        known.committed = max(known.committed, logged)
        known.last = known.committed
        known.history = try HistoryFile.load(in: files)
        self.cause = cause
        self.known = known
        acceptedEpoch = max(
            try EpochFiles.epoch(EpochFiles.accepted, in: files) ?? 0,
            known.lineage.epochs.last?.number ?? Int64(known.committed.epoch))
    }

    package static func checkNoneIsUnfinished<Files: FileSystem & ~Copyable>(
        in files: borrowing Files
    ) throws(StorageError) {
        guard try files.list().contains(where: { $0.name == marker }) else { return }
        throw StorageError(
            .missing,
            "the repair of \(files.directory) was interrupted; start the server in its ensemble to finish it",
            file: marker)
    }

    /// Resets the directories to those of a new member, unless that was already done.
    ///
    /// - Returns: where the damaged files are now.
    @discardableResult
    package mutating func begin<Files: FileSystem & ~Copyable>(
        in store: inout SnapshotStore<Files>
    ) throws(StorageError) -> ReplacedFiles? {
        if hasBegun { return nil }
        let isRestart = try store.files.contains(Self.marker)
        try LineageFile.save(known, named: Self.marker, in: &store.files)
        // Skip the retention limit when a repair restarts, because it could delete the damaged
        // files that the first attempt saved.
        if !isRestart {
            try ReplacedFiles.trim(
                to: store.maximumReplacements - 1, &store.files, logs: &store.logFiles)
        }
        let replaced = try ReplacedFiles.replaceAll(&store.files, logs: &store.logFiles)
        try EpochFiles.reset(accepted: acceptedEpoch, in: &store.files)
        try store.write(DataTree(hashSeed: 1, extendedTypes: false).snapshot)
        hasBegun = true
        return replaced
    }
}

extension ReplacedFiles {
    /// Sets aside all logs and snapshots, and the marker of any interrupted replacement.
    @discardableResult
    package static func replaceAll<Files: FileSystem & ~Copyable>(
        _ files: inout Files, logs logFiles: inout Files
    ) throws(StorageError) -> ReplacedFiles? {
        let number = try next(files, logs: logFiles)
        for log in LogFile.sorted(try logFiles.list()).reversed() {
            try replace(log.name, number, in: &logFiles)
        }
        try logFiles.syncDirectory()
        for entry in try files.list()
        where SnapshotFile(entry) != nil || Replacement.markers.contains(entry.name) {
            try replace(entry.name, number, in: &files)
        }
        try files.syncDirectory()
        return try ReplacedFiles(number: number, files, logs: logFiles)
    }
}

extension StorageError {
    package var isDamage: Bool { code == .corrupt || code == .missing }

    /// The error message without its remedy, which applies only to a server that has no peers.
    package var finding: String {
        let text = message.prefix { $0 != ";" }
        return text + (text.count { $0 == "(" } > text.count { $0 == ")" } ? ")" : "")
    }

    /// If the files belong to an ensemble member, returns this error with a remedy that is safe for
    /// a member. Otherwise returns the error unchanged.
    package func advising<Files: FileSystem & ~Copyable>(for files: borrowing Files) -> StorageError
    {
        guard isDamage, (try? DirectoryKind(of: files)) == .member else { return self }
        return StorageError(
            code,
            "\(finding); check that the log directory is right. If so, do not truncate or restore this member's files "
                + "while other members have the data: it repairs itself at its next start",
            file: file, offset: offset)
    }
}
