import AviaryWire

/// The crash-safe replacement of all of a member's data by a leader's snapshot.
///
/// The snapshot is written and synced under its temporary name, and then a marker file that names
/// it is written. The marker is the commit point, after which all other files are set aside. No
/// entry of an old log may ever be replayed on the new snapshot, and an older snapshot and later
/// logs must not look like one history (ZOOKEEPER-3642; Tests/Pitfalls.md, H.3).
///
/// Apache's server does not recognize the marker, and may be started on the directory at any point.
/// If the snapshot is newer than all other data, it is renamed into place first, and Apache's
/// server loads it. Otherwise the marker gets a name that makes Apache's startup fail.
struct Replacement {
    private static let marker = StateFile.replacement.name
    /// The marker name that stops Apache's server, which sees the file as a corrupt last log
    /// (FileTxnLog.FileTxnIterator, ZooKeeper 3.9.5), or as a log in the wrong directory. Aviary
    /// does not treat the file as a log, because of the suffix after the zxid.
    private static let barrier = StateFile.replacementBarrier.name
    static let markers = [marker, barrier]
    static let unfinishedName = FileNames.unfinished(marker)

    /// The marker's name.
    let name: String
    let snapshot: SnapshotFile
    /// The number for `ReplacedFiles`; nil if the old files are not worth keeping.
    let number: Int?
    /// Whether none of the old data is later than the snapshot.
    private let isLatest: Bool

    init(_ snapshot: SnapshotFile, number: Int?, isLatest: Bool) {
        name = isLatest ? Self.marker : Self.barrier
        self.snapshot = snapshot
        self.number = number
        self.isLatest = isLatest
    }

    // MARK: The marker

    private var text: String {
        """
        \(snapshot.name)
        \(number.map(String.init) ?? "-")
        A leader's snapshot was taking the place of the logs and snapshots here when the server was \
        interrupted. Start Aviary to complete it.

        """
    }

    /// Commits the replacement by writing the marker.
    ///
    /// - Precondition: the snapshot and its unfinished name are durable.
    func commit<Files: FileSystem & ~Copyable>(_ files: inout Files) throws(StorageError) {
        let unfinished = Self.unfinishedName
        let bytes = Array(text.utf8)
        try files.create(unfinished)
        try files.write(bytes.raw, to: unfinished, at: 0)
        try files.sync(unfinished)
        try files.close(unfinished)
        try files.rename(unfinished, to: name)
        try files.syncDirectory()
    }

    /// The replacement that a marker records; nil if there is no marker.
    init?<Files: FileSystem & ~Copyable>(orderedIn files: borrowing Files) throws(StorageError) {
        guard let entry = try files.list().first(where: { Self.markers.contains($0.name) }) else {
            return nil
        }
        let bytes = try files.read(entry.name, at: 0, count: min(entry.size, 256))
        let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n")
        guard let name = lines.first,
            let snapshot = SnapshotFile(FileEntry(name: String(name), size: 0))
        else {
            throw StorageError(
                .corrupt,
                "\(files.directory)/\(entry.name) does not name a snapshot; "
                    + StorageError.remedy(joiningWithout: files.directory), file: entry.name)
        }
        self.name = entry.name
        self.snapshot = snapshot
        number = lines.dropFirst().first.flatMap { Int($0) }
        // A marker written by version 0.1.0 has only the snapshot's name. In that case, do not
        // assume that the snapshot is newer than the old data, and do not keep the old files.
        isLatest = entry.name == Self.marker && lines.count > 1
    }

    // MARK: Completion

    /// Completes the replacement, from wherever it was interrupted.
    func complete<Files: FileSystem & ~Copyable>(
        _ files: inout Files, logs logFiles: inout Files
    ) throws(StorageError) {
        let unfinished = FileNames.unfinished(snapshot.name)
        let entries = try files.list()
        if let entry = entries.first(where: { $0.name == unfinished }) {
            try checkWhole(entry, files)
            if !isLatest { try replace(upTo: Zxid(.max), &files, logs: &logFiles) }
            try files.rename(unfinished, to: snapshot.name)
            try files.syncDirectory()
        } else if !entries.contains(where: { $0.name == snapshot.name }) {
            throw StorageError(
                .missing,
                "\(files.directory)/\(name) says that \(snapshot.name) replaces all data, but "
                    + "it is not there; \(StorageError.remedy(joiningWithout: files.directory))",
                file: name)
        }
        // Logs created after the snapshot was installed have higher zxids, and are kept.
        try replace(upTo: snapshot.zxid, except: snapshot.name, &files, logs: &logFiles)
        try files.remove(name)
        try files.syncDirectory()
    }

    private func replace<Files: FileSystem & ~Copyable>(
        upTo zxid: Zxid, except kept: String? = nil, _ files: inout Files,
        logs logFiles: inout Files
    ) throws(StorageError) {
        for log in LogFile.sorted(try logFiles.list()) where log.zxid <= zxid {
            try ReplacedFiles.replace(log.name, number, in: &logFiles)
        }
        try logFiles.syncDirectory()
        for other in SnapshotFile.sorted(try files.list())
        where other.zxid <= zxid && other.name != kept {
            try ReplacedFiles.replace(other.name, number, in: &files)
        }
        try files.syncDirectory()
    }

    /// Verifies the snapshot before any old file is set aside.
    private func checkWhole<Files: FileSystem & ~Copyable>(
        _ entry: FileEntry, _ files: borrowing Files
    ) throws(StorageError) {
        if let file = SnapshotFile(unfinished: entry), try SnapshotCheck.isSealed(file, files) {
            return
        }
        throw StorageError(
            .corrupt,
            "\(files.directory)/\(entry.name) is to replace all data, as "
                + "\(files.directory)/\(name) says, but it is corrupt; check the disk, and "
                + StorageError.remedy(joiningWithout: files.directory), file: entry.name)
    }
}
