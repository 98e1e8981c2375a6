package import AviaryCore
package import AviaryWire

/// The snapshots of a data directory, and the logs that recovery from them needs.
package struct SnapshotStore<Files: FileSystem & ~Copyable>: ~Copyable {
    var files: Files
    var logFiles: Files
    /// Snapshots that were written here or that a purge found intact; they are not read again.
    var whole: [SnapshotFile] = []
    /// The zxid of the last snapshot received from a leader since startup. If nothing has been
    /// logged after it, the files hold only a copy of a leader's data, so the next replacement
    /// deletes them instead of keeping them as `ReplacedFiles`. Initially zero, because an empty
    /// tree is not worth keeping either.
    var received = Zxid.zero
    /// The logs that the last purge kept only for a learner or a stream.
    var spared: [LogFile] = []
    /// How many replacements leave their files behind.
    package var maximumReplacements = ReplacedFiles.maximumCount
    let compression: SnapshotCompression

    package init(
        files: consuming Files, logFiles: consuming Files,
        compression: SnapshotCompression = .none
    ) {
        self.files = files
        self.logFiles = logFiles
        self.compression = compression
    }

    package var directory: String { files.directory }
    package var logDirectory: String { logFiles.directory }

    /// Writes a snapshot atomically.
    ///
    /// - Parameter didWrite: called with the size of each chunk, so that the caller can throttle
    ///   the write, or cancel it by throwing.
    package mutating func write(
        _ snapshot: TreeSnapshot, didWrite: (Int) throws(StorageError) -> Void = { _ in }
    ) throws(StorageError) {
        let name = FileNames.snapshot(snapshot.zxid, compression)
        let unfinished = FileNames.unfinished(name)
        do throws(StorageError) {
            var writer = SnapshotWriter<Files>(file: unfinished, compression)
            try writer.write(snapshot, to: &files, didWrite: didWrite)
            try files.rename(unfinished, to: name)
            let written = FileEntry(name: name, size: writer.byteCount)
            if let file = SnapshotFile(written) { whole.append(file) }
        } catch {
            throw give(up: unfinished, after: error)
        }
        try files.syncDirectory()
    }

    /// Removes the files that recovery does not need: all but the newest `count` valid snapshots,
    /// the logs that end before the oldest kept snapshot, and files that were replaced before the
    /// last purge.
    ///
    /// Source: PurgeTxnLog, ZooKeeper 3.9.5. Deviation: a snapshot counts as valid only if its
    /// checksum is right.
    ///
    /// - Parameters:
    ///   - needed: the zxid after which a learner or a stream still needs the log. Those logs are kept too, as
    ///     long as more space is free than they take, and enough for two more snapshots and logs.
    ///   - freeBytes: the free space on the log's disk.
    ///   - retention: keeps older snapshots and logs too.
    /// - Returns: whether history that `retention` asks for was deleted to free space.
    @discardableResult
    package mutating func purge(
        keeping count: Int, sparingLogAfter needed: Zxid? = nil, freeBytes: Int = .max,
        retaining retention: (Retention, Retention.Conditions)? = nil
    ) throws(StorageError) -> Bool {
        precondition(count > 0, "a purge leaves at least one snapshot")
        let (entries, logEntries) = (try files.list(), try logFiles.list())
        let (snapshots, logs) = (SnapshotFile.sorted(entries), LogFile.sorted(logEntries))
        let kept = newestIntact(count, of: snapshots)
        whole = kept
        let first = snapshots.first?.zxid ?? .zero
        var oldest = kept.count == count ? kept[count - 1].zxid : first
        var (isShortOfSpace, retained) = (false, Set<String>())
        if let (retention, conditions) = retention, retention.isEnabled {
            // Files that a leader's snapshot has replaced are the oldest part of the history.
            let older = entries.compactMap { SnapshotFile(replaced: $0) }.filter { $0.zxid < first }
                .sorted { $0.zxid < $1.zxid }
            let olderLogs = logEntries.compactMap { LogFile(replaced: $0) }.filter {
                $0.zxid <= first
            }.sorted { $0.zxid < $1.zxid }
            (oldest, isShortOfSpace) = retention.start(
                among: older + snapshots, upTo: oldest, olderLogs + logs, conditions, in: logFiles)
            if oldest < first {
                retained.formUnion(older.filter { $0.zxid >= oldest }.map(\.name))
                retained.formUnion(
                    LogFile.after(oldest, in: olderLogs, checkpoints: []).map(\.name))
            }
        }
        try ReplacedFiles.purge(&files, retaining: retained)
        if logFiles.directory != files.directory {
            try ReplacedFiles.purge(&logFiles, retaining: retained)
        }
        guard kept.count == count else { return isShortOfSpace }
        for snapshot in snapshots where snapshot.zxid < oldest {
            try files.remove(snapshot.name)
        }
        let obsolete = LogFile.before(oldest, in: logs)
        spared = Array(obsolete.dropFirst(LogFile.before(needed ?? oldest, in: logs).count))
        let snapshotBytes = logFiles.directory == files.directory ? kept[0].size : 0
        let reserve = 2 * (snapshotBytes + (logs.map(\.size).max() ?? 0))
        if freeBytes < max(reserve, spared.reduce(0) { $0 + $1.size }) { spared = [] }
        for log in obsolete.dropLast(spared.count) { try logFiles.remove(log.name) }
        return isShortOfSpace
    }

    /// Up to `count` snapshots with the right checksum, the newest first.
    mutating func newestIntact(_ count: Int, of snapshots: [SnapshotFile]) -> [SnapshotFile] {
        var intact: [SnapshotFile] = []
        for snapshot in snapshots.reversed() where intact.count < count {
            if !whole.contains(snapshot), isReadable(snapshot) { whole.append(snapshot) }
            if whole.contains(snapshot) { intact.append(snapshot) }
        }
        return intact
    }

    /// A snapshot that cannot be read counts as corrupt.
    private func isReadable(_ snapshot: SnapshotFile) -> Bool {
        do throws(StorageError) {
            return try SnapshotCheck.isSealed(snapshot, files)
        } catch {
            return false
        }
    }

    /// Removes an unfinished file, since the log may need the space.
    mutating func give(up unfinished: String, after error: StorageError) -> StorageError {
        do throws(StorageError) {
            try files.remove(unfinished)
            return error
        } catch let second {
            return StorageError(
                error.code, "\(error.message); nor could it be removed: \(second.message)",
                file: error.file, cause: error.cause, isOutOfSpace: error.isOutOfSpace)
        }
    }
}

extension SnapshotStore: Sendable where Files: Sendable & ~Copyable {}

enum SnapshotCheck {
    /// A quick check of the end marker, or of the magic bytes if the file is compressed.
    ///
    /// Source: SnapStream.isValidSnapshot, ZooKeeper 3.9.5.
    static func looksWhole<Files: FileSystem & ~Copyable>(
        _ file: SnapshotFile, _ files: borrowing Files
    ) throws(StorageError) -> Bool {
        guard file.size >= 10 else { return false }
        let (offset, mark) =
            switch file.compression {
            case .none: (file.size - SnapshotFormat.end.count, SnapshotFormat.end)
            case .gz: (0, [0x1f, 0x8b])
            case .snappy: (0, SnappyStream.magic)
            }
        return try files.read(file.name, at: offset, count: mark.count) == mark
    }

    /// The digest of the tree at the snapshot's zxid, from the end of the file; nil if it is not there.
    static func digest<Files: FileSystem & ~Copyable>(
        of file: SnapshotFile, _ files: borrowing Files
    ) throws(StorageError) -> UInt64? {
        let count =
            SnapshotFormat.digestByteCount + SnapshotFormat.zxidByteCount
            + 2 * SnapshotFormat.sealByteCount
        guard file.compression == .none, file.size >= count else { return nil }
        let bytes = try files.read(file.name, at: file.size - count, count: count)
        var reader = JuteReader(bytes.raw)
        guard (try? reader.readLong()) == file.zxid.rawValue,
            let digest = try? TxnDigest(from: &reader), digest.version == TxnDigest.currentVersion,
            digest.treeDigest != 0
        else { return nil }
        return digest.treeDigest
    }

    /// Whether the final checksum matches everything before it. Reads the whole file.
    static func isSealed<Files: FileSystem & ~Copyable>(
        _ file: SnapshotFile, _ files: borrowing Files
    ) throws(StorageError) -> Bool {
        guard try looksWhole(file, files) else { return false }
        do throws(StorageError) {
            return try matchesSeal(file, files)
        } catch {
            if error.code == .corrupt { return false }
            throw error
        }
    }

    private static func matchesSeal<Files: FileSystem & ~Copyable>(
        _ file: SnapshotFile, _ files: borrowing Files
    ) throws(StorageError) -> Bool {
        var window = try SnapshotDecompressor.window(on: file, files)
        var decompressor = SnapshotDecompressor(file)
        let sealStart = window.size - SnapshotFormat.sealByteCount
        guard sealStart >= SnapshotFormat.headerByteCount else { return false }

        var checksum = Adler32()
        var offset = 0
        while offset < sealStart {
            guard try window.fill(files, from: offset, count: 1, through: &decompressor) else {
                return false
            }
            let end = min(window.end, sealStart)
            window.add(offset..<end, to: &checksum)
            offset = end
        }

        guard try window.fill(files, from: sealStart, count: 8, through: &decompressor) else {
            return false
        }
        return window.integer(at: sealStart, as: Int64.self) == checksum.value
    }
}
