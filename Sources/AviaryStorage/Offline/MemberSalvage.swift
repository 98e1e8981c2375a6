package import AviaryCore
package import AviaryWire

/// The latest tree that can be recovered from a damaged or recovering member's files, and the
/// transactions that the tree lacks.
package struct MemberSalvage: Sendable {
    /// Snapshots and logs that belong together, each by ascending zxid.
    private struct Source {
        let snapshots: [SnapshotFile]
        let logs: [LogFile]
        let summary: LogSummary?
    }

    /// The snapshot that the logs were replayed on; nil if they reach back to an empty tree.
    package private(set) var snapshot: String?
    package private(set) var corruptions: [LogSalvage.Corruption] = []
    /// Intact transactions that follow a missing one, and so cannot be applied.
    package private(set) var discarded: [LogRecord] = []
    /// The last transaction that the member has recorded as committed. Later transactions may have
    /// been committed too.
    package private(set) var committed = Zxid.zero

    private let settings: Recovery.Settings

    package init(_ settings: Recovery.Settings) {
        self.settings = settings
    }

    /// Recovers the tree without changing any file.
    ///
    /// - Returns: the tree with all sessions closed, because their clients may have seen the lost
    ///   transactions.
    /// - Throws: `corrupt` or `missing` if no snapshot is readable, and the logs do not start from
    ///   an empty tree.
    package mutating func recover<Files: FileSystem & ~Copyable>(
        snapshots files: borrowing Files, logs logFiles: borrowing Files
    ) throws(StorageError) -> DataTree {
        let sources = try Self.sources(files, logFiles)
        committed = sources.compactMap(\.summary?.committed).max() ?? .zero
        var best = (source: sources[0], last: Zxid.none)
        for source in sources where sources.count > 1 {
            do throws(StorageError) {
                let last = try recover(source, files, logFiles).lastProcessedZxid
                if last > best.last { best = (source, last) }
            } catch {
                guard error.isDamage else { throw error }
            }
        }
        return try recover(best.source, files, logFiles)
    }

    /// The live files and, during a repair, the sets of files that the repair has set aside.
    private static func sources<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files, _ logFiles: borrowing Files
    ) throws(StorageError) -> [Source] {
        let (entries, logEntries) = (try files.list(), try logFiles.list())
        let own = Source(
            snapshots: SnapshotFile.sorted(entries), logs: LogFile.sorted(logEntries),
            summary: try LineageFile.load(last: .zero, in: files))
        var sources = [own]
        if entries.contains(where: { Replacement.markers.contains($0.name) }) {
            // A leader's snapshot may still have its temporary name. None of the logs here
            // continues that snapshot, so it is a source without logs.
            let received = entries.compactMap { SnapshotFile(unfinished: $0) }
            sources += received.map { Source(snapshots: [$0], logs: [], summary: nil) }
        }
        guard entries.contains(where: { $0.name == Repair.marker }) else { return sources }
        let summary = try LineageFile.load(last: .zero, named: Repair.marker, in: files)
        let numbers = Set(
            (entries + logEntries).compactMap { ReplacedFiles.parse($0.name)?.number })
        return sources
            + numbers.sorted().map { number in
                let isOfSet = { (entry: FileEntry) in
                    ReplacedFiles.parse(entry.name)?.number == number
                }
                let snapshots = entries.filter(isOfSet).compactMap { SnapshotFile(replaced: $0) }
                let logs = logEntries.filter(isOfSet).compactMap { LogFile(replaced: $0) }
                // Logs are set aside before snapshots, so a set without snapshots may be
                // incomplete: its remaining files are still among the live files.
                let isPartial = snapshots.isEmpty
                return Source(
                    snapshots: isPartial ? own.snapshots : snapshots.sorted { $0.zxid < $1.zxid },
                    logs: (isPartial ? own.logs + logs : logs).sorted { $0.zxid < $1.zxid },
                    summary: summary)
            }
    }

    private mutating func recover<Files: FileSystem & ~Copyable>(
        _ source: Source, _ files: borrowing Files, _ logFiles: borrowing Files
    ) throws(StorageError) -> DataTree {
        var settings = settings
        settings.summary = source.summary
        var recovery = Recovery(settings)
        var tree = try load(source, &recovery, files, logFiles)
        var salvage = LogSalvage()
        var records: [LogRecord] = []
        try salvage.replay(source.logs, in: logFiles, onto: &tree, after: recovery) {
            records.append($0)
        }
        (snapshot, corruptions, discarded) = (recovery.start?.name, salvage.corruptions, records)
        return tree
    }

    private func load<Files: FileSystem & ~Copyable>(
        _ source: Source, _ recovery: inout Recovery, _ files: borrowing Files,
        _ logFiles: borrowing Files
    ) throws(StorageError) -> DataTree {
        do throws(StorageError) {
            if source.snapshots.isEmpty {
                throw StorageError(.missing, "there is no snapshot in \(files.directory)")
            }
            return try recovery.loadNewest(source.snapshots, files)
        } catch {
            guard error.isDamage, let first = source.logs.first,
                try beginsWithEmptyTree(first, logFiles)
            else { throw error }
            return DataTree(hashSeed: settings.hashSeed, extendedTypes: settings.extendedTypes)
        }
    }

    /// Whether the log starts from an empty tree, according to its first transaction's digest.
    private func beginsWithEmptyTree<Files: FileSystem & ~Copyable>(
        _ log: LogFile, _ files: borrowing Files
    ) throws(StorageError) -> Bool {
        var reader = LogReader(log)
        guard log.zxid.counter == 1, case .entry(let entry) = try reader.next(files) else {
            return false
        }
        var tree = DataTree(hashSeed: settings.hashSeed, extendedTypes: settings.extendedTypes)
        tree.apply(entry.header, entry.txn)
        return entry.digest?.treeDigest == tree.digest
    }
}
