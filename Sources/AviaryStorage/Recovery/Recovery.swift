package import AviaryCore
package import AviaryWire

/// Recovers a tree from the newest readable snapshot and the logs after it.
///
/// Source: FileTxnSnapLog.restore, ZooKeeper 3.9.5. Stricter than Apache: it fails if an
/// acknowledged transaction could be missing.
package struct Recovery: Sendable {
    package struct Settings: Sendable {
        package var hashSeed: UInt64
        package var extendedTypes = false
        /// `snapshot.trust.empty`: logs without any snapshot are replayed on an empty tree.
        package var trustsEmpty = false
        /// The last transaction to apply; nil means no limit. Logs cannot be repaired under a
        /// limit, so only `dryRun` accepts one.
        package var limit: Zxid?
        /// How many of the log's last entries are kept in `history`.
        package var historyLimit = 0
        package var historyByteLimit = Int.max
        /// Keeps ephemeral nodes whose session is not open. Set for an ensemble member, because
        /// only committed transactions may change a member's tree.
        package var keepsOrphans = false
        /// An empty database is expected: `db.autocreate` is true, or `Recovery.initializeFile`
        /// exists. Otherwise the data may have been lost.
        package var trustsEmptyDatabase = true
        /// The history recorded in the member's lineage file. The logs must contain every
        /// transaction that it records as committed.
        package var summary: LogSummary?
        /// Set if a torn batch is truncated instead of counting as damage. That needs the commit
        /// point in `summary`, and other voters that may have the batch.
        var tornBatches: TornBatch.Context?
        /// Recovery fails once the tree takes about this much memory.
        package var maximumTreeBytes = Int.max
        /// A clock in milliseconds, for timing the phases.
        package var clock: @Sendable () -> Int64 = { 0 }

        package init(hashSeed: UInt64) {
            self.hashSeed = hashSeed
        }
    }

    let settings: Settings
    /// Notes for the operator, in the order in which they arose.
    package internal(set) var findings: [StartupNote] = []
    package var notes: [String] { findings.map(\.text) }
    /// Transactions replayed from the logs.
    package internal(set) var replayed = 0
    /// The time to read the snapshot and the logs, in milliseconds.
    package private(set) var snapshotTime: Int64 = 0
    package private(set) var logTime: Int64 = 0
    /// Whether there was no snapshot, so that one must be written before anything is logged.
    package private(set) var isNew = false
    /// The database is unexpectedly empty. The member uses zxid -1, so that its vote does not count
    /// until it has followed a leader. The caller must not write a snapshot.
    ///
    /// Source: FileTxnSnapLog.restore, ZooKeeper 3.9.5.
    package private(set) var isUninitialized = false
    /// The gap-free tail of the log, up to the tree's last transaction.
    package private(set) var history: [Proposal] = []
    /// The lowest zxid to which the history can be truncated, because the loaded snapshot may
    /// contain transactions up to this zxid.
    package private(set) var floor = Zxid.zero
    /// The snapshot that the tree was loaded from; nil if there was no snapshot.
    package internal(set) var start: Start?
    /// The logs that were read, in order.
    package internal(set) var logs: [ReplayedLog] = []
    /// The repairs that the last log needs before the server can append.
    package private(set) var repairs: [LogRepair] = []
    /// Whether the `repairs` truncate a `TornBatch`.
    var hasTornBatch = false
    var digests = DigestCheck()
    var recent: RecentEntries
    /// The newest snapshot, if it was skipped.
    var missed: (zxid: Zxid, reason: StorageError)?

    /// The subdirectory of `dataDir` and `dataLogDir` that holds ZooKeeper's files.
    package static let versionDirectory = "version-2"

    /// The name of the file with which an operator confirms that an empty database is intended. The
    /// file is in `dataLogDir`, and the code that starts a server removes it once the database
    /// exists.
    package static let initializeFile = StateFile.initialize.name

    package init(_ settings: Settings) {
        self.settings = settings
        recent = RecentEntries(limit: settings.historyLimit, byteLimit: settings.historyByteLimit)
    }

    /// Recovers the tree, and truncates unfinished writes once all files have been read.
    ///
    /// - Returns: the tree with everything that was acknowledged.
    package mutating func recover<Files: FileSystem & ~Copyable>(
        snapshots files: inout Files, logs logFiles: inout Files
    ) throws(StorageError) -> DataTree {
        precondition(settings.limit == nil, "a recovery that repairs has no zxid limit")
        try checkPlaces(files, logFiles)
        try completeReplacement(&files, &logFiles)
        var tree = try decide(files, logFiles)
        if hasTornBatch { try TornBatch.mark(in: &files) }
        try carryOut(repairs, &logFiles)
        try removeUnfinished(&files)
        finish(&tree)
        return tree
    }

    private mutating func completeReplacement<Files: FileSystem & ~Copyable>(
        _ files: inout Files, _ logFiles: inout Files
    ) throws(StorageError) {
        guard let replacement = try Replacement(orderedIn: files) else { return }
        try replacement.complete(&files, logs: &logFiles)
        var note =
            "completed the replacement of all data by \(replacement.snapshot.name)"
        if let number = replacement.number,
            let replaced = try ReplacedFiles(number: number, files, logs: logFiles)
        {
            note += "; what was replaced is kept for a while, see \(replaced.inspection)"
        }
        findings.notice(note)
    }

    /// A dry run of `recover`: returns the same tree, and lists the `repairs` without changing any
    /// file.
    package mutating func dryRun<Files: FileSystem & ~Copyable>(
        snapshots files: borrowing Files, logs logFiles: borrowing Files
    ) throws(StorageError) -> DataTree {
        var tree = try decide(files, logFiles)
        finish(&tree)
        return tree
    }

    /// Reads everything, and writes nothing.
    private mutating func decide<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files, _ logFiles: borrowing Files
    ) throws(StorageError) -> DataTree {
        try checkPlaces(files, logFiles)
        try checkThatNoneIsReplaced(files)
        // An ensemble member does not check the mark, since it gets missing data from its leader.
        let checksMark = settings.limit == nil && !settings.keepsOrphans
        let marked = checksMark ? try SelfContainedMark.end(in: files) : nil
        var candidates = SnapshotFile.sorted(try files.list())
        let logs = LogFile.sorted(try logFiles.list())
        // A restore reads no log that it does not need, since that one may be damaged.
        let isRestore = settings.limit != nil || marked != nil
        let rolls = isRestore ? Set(try CheckpointFile.load(from: files).map(\.zxid)) : nil
        func needed(after snapshot: Zxid) -> [LogFile] {
            rolls.map { Array(LogFile.after(snapshot, in: logs, checkpoints: $0)) } ?? logs
        }
        let before = self
        let began = settings.clock()
        var tree =
            candidates.isEmpty
            ? try startEmpty(logs, logFiles) : try loadNewest(candidates, files)
        let loaded = settings.clock()
        repairs = try replay(needed(after: tree.lastProcessedZxid), into: &tree, logFiles)
        while let start, let digestZxid = start.digestZxid, digestZxid == settings.limit,
            start.digest != tree.digest
        {
            // The snapshot also holds part of the transaction after the limit, so try an older one.
            candidates.removeAll { $0.zxid >= start.zxid }
            self = before
            tree = try loadNewest(candidates, files)
            repairs = try replay(needed(after: tree.lastProcessedZxid), into: &tree, logFiles)
        }
        snapshotTime = loaded - began
        logTime = settings.clock() - loaded
        try checkThatNothingIsMissed(tree.lastProcessedZxid, files)
        try SelfContainedMark.check(tree.lastProcessedZxid, reaches: marked, in: files)
        try checkCommitted(tree.lastProcessedZxid, logFiles)
        let isNothing = candidates.isEmpty && tree.lastProcessedZxid == .zero
        isUninitialized = isNothing && !settings.trustsEmptyDatabase
        isNew = candidates.isEmpty && !isUninitialized
        floor = start?.reach ?? tree.lastProcessedZxid
        if recent.last == tree.lastProcessedZxid { history = recent.all }
        // Only an ensemble member's epoch files are checked. A standalone server ignores epochs,
        // and its log may be ahead of epoch files left over from an ensemble.
        if settings.limit == nil && settings.keepsOrphans {
            _ = try EpochFiles.load(last: tree.lastProcessedZxid, in: files)
        }
        return tree
    }

    private mutating func finish(_ tree: inout DataTree) {
        if !settings.keepsOrphans { removeOrphans(from: &tree) }
        tree.recountQuotas()
        for note in digests.notes { findings.warning(note) }
    }

    // MARK: Snapshots

    /// Source: FileTxnSnapLog.checkLogDir and checkSnapDir, ZooKeeper 3.9.5.
    private func checkPlaces<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files, _ logFiles: borrowing Files
    ) throws(StorageError) {
        if files.directory == logFiles.directory { return }
        try Self.checkPlaces(
            of: files.list().map(\.name), in: files.directory, and: logFiles.list().map(\.name),
            in: logFiles.directory)
    }

    /// Checks the names of the files in two separate directories.
    package static func checkPlaces(
        of names: [String], in directory: String, and logNames: [String], in logDirectory: String
    ) throws(StorageError) {
        let entry = { (name: String) in FileEntry(name: name, size: 0) }
        if let snapshot = SnapshotFile.sorted(logNames.map(entry)).first {
            throw StorageError(
                .misplaced,
                "\(logDirectory)/\(snapshot.name) is a snapshot in the log directory; move "
                    + "it to \(directory), or check dataDir and dataLogDir",
                file: snapshot.name)
        }
        if let log = LogFile.sorted(names.map(entry)).first {
            throw StorageError(
                .misplaced,
                "\(directory)/\(log.name) is a log in the snapshot directory; move it to "
                    + "\(logDirectory), or check dataDir and dataLogDir", file: log.name)
        }
    }

    private func checkThatNoneIsReplaced<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files
    ) throws(StorageError) {
        guard let replacement = try Replacement(orderedIn: files) else { return }
        throw StorageError(
            .missing,
            "in \(files.directory) the replacement of all data by \(replacement.snapshot.name) was "
                + "interrupted; start the server, which completes it",
            file: replacement.name)
    }

    private mutating func removeUnfinished<Files: FileSystem & ~Copyable>(
        _ files: inout Files
    ) throws(StorageError) {
        let prefix = FileNames.unfinished(FileNames.snapshotPrefix)
        let marker = Replacement.unfinishedName
        for entry in try files.list() {
            if entry.name == marker { try files.remove(entry.name) }
            guard entry.name.hasPrefix(prefix) else { continue }
            try files.remove(entry.name)
            findings.notice("removed the unfinished snapshot \(entry.name)")
        }
    }

    // MARK: Sessions

    /// Deletes ephemeral nodes whose session is not in the table, since no closeSession would ever
    /// delete them.
    ///
    /// Source: ZooKeeperServer.loadData, ZooKeeper 3.9.5.
    mutating func removeOrphans(from tree: inout DataTree) {
        for session in tree.sessionsWithEphemerals where tree.sessions[session] == nil {
            let header = TxnHeader(
                session: session, cxid: 0, zxid: tree.lastProcessedZxid, time: 0,
                type: .closeSession)
            tree.apply(header, .closeSession(ephemerals: nil))
            findings.notice("removed the ephemeral nodes of session \(session), which is not open")
        }
    }
}

extension Recovery {
    /// The snapshot that a tree was loaded from.
    package struct Start: Hashable, Sendable {
        package let name: String
        package let zxid: Zxid
        /// The transaction that the snapshot's digest belongs to; nil if it has no digest.
        package let digestZxid: Zxid?
        /// The snapshot's digest; valid only if `digestZxid` is set.
        package let digest: UInt64
        /// The latest transaction in the snapshot, according to its contents.
        package let reach: Zxid

        /// The latest transaction that the loaded tree may contain.
        ///
        /// Apache's server records a digest after applying a transaction (DataTree.processTxn,
        /// 3.8), so the snapshot may contain part of the next transaction. If that transaction
        /// deleted nodes, no node's stat reveals it.
        func reach(of tree: borrowing DataTree) -> Zxid {
            let named = max(reach, tree.snapshot.newestVisibleZxid)
            if digestZxid == zxid && digest != tree.digest { return max(named, zxid.next) }
            return named
        }

        init(name: String, zxid: Zxid, trailer: SnapshotReader.Trailer) {
            self.name = name
            self.zxid = zxid
            digestZxid = trailer.digestZxid
            digest = trailer.digest
            reach = max(zxid, trailer.reach)
        }
    }

    package struct ReplayedLog: Hashable, Sendable {
        package let name: String
        /// The number of transactions applied from this log, excluding any already in the snapshot.
        package internal(set) var count = 0
    }
}
