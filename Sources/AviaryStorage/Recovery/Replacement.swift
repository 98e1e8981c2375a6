import AviaryWire

/// A snapshot from a leader on its way to being all that a member has.
///
/// The snapshot is written and synced under its unfinished name, and then a marker that names it: from
/// there on it counts, and everything else is taken out of use. No entry of an old log may ever be read
/// on top of it, and an older snapshot and what follows it in other logs must not look like one history
/// (ZOOKEEPER-3642; docs/conformance/pitfalls.md, H.3).
///
/// Apache's server knows no marker, and may be given the directory at any point. Where the snapshot is
/// later than everything else it gets its name first, and that server takes it. Where it is not, the
/// marker is a file that ends every start of that server.
struct Replacement {
    private static let marker = "replacement"
    /// For Apache it is the last log, and a damaged one (FileTxnLog.FileTxnIterator, ZooKeeper 3.9.5), or
    /// a log in the wrong directory. It is no log here, as more than a zxid follows the prefix.
    private static let barrier = "log.7fffffffffffffff.replacement"
    static let markers = [marker, barrier]
    static let unfinishedName = FileNames.unfinished(marker)

    /// The marker's name.
    let name: String
    let snapshot: SnapshotFile
    /// Of `ReplacedFiles`; nil if what is replaced is not worth keeping.
    let number: Int?
    /// Whether nothing that was there before is later than the snapshot.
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

    /// Orders the replacement.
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

    /// What a marker orders; nil if there is none.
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
        // A marker of version 0.1.0 has one line, whichever is later, and nothing is kept.
        isLatest = entry.name == Self.marker && lines.count > 1
    }

    // MARK: Completion

    /// Does what was ordered, wherever it was interrupted.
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
        // Logs that were begun since have later names.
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

    /// Nothing is taken out of use for a snapshot that cannot be read.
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
