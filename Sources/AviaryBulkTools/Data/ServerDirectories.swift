package import AviaryConfiguration
package import AviaryStorage
import AviarySystem

/// A server's `dataDir` and `dataLogDir`, from a command's arguments.
package struct ServerDirectories {
    let dataDir: String
    let logDir: String
    /// The server's configuration; nil if a directory was named instead of a `zoo.cfg`.
    package let configuration: ServerConfiguration?
    /// Whether the log directory was specified, by a `zoo.cfg` or by the operator.
    let isLogDirStated: Bool
    /// Whether `logDir` comes from the `zoo.cfg`.
    private let isLogDirConfigured: Bool
    /// The name of the only file that counts; nil unless the source is a downloaded snapshot.
    private(set) var loneSnapshot: String?

    /// - Parameter path: a `zoo.cfg`, a `dataDir`, or the `version-2` in it.
    package init(_ path: String, logDir: String?) throws(StorageError) {
        // An unset variable in a script would otherwise stand for the root directory.
        if path.isEmpty {
            throw StorageError(.failed, "an empty path names no directory or zoo.cfg")
        }

        configuration = FileKind(path) == .file ? try Self.read(path) : nil
        dataDir = configuration?.dataDir ?? path
        self.logDir = logDir ?? configuration?.dataLogDir ?? path
        isLogDirStated = logDir != nil || configuration != nil
        isLogDirConfigured = logDir == nil && configuration != nil
    }

    /// For a command that restores. It also accepts a snapshot from the admin port, which needs no log.
    init(source path: String, logDir: String?) throws(StorageError) {
        guard FileKind(path) == .file, case let place = try Place(path), let name = place.file,
            StateFile(named: name) == .snapshot
        else {
            try self.init(path, logDir: logDir)
            return
        }

        // A server's own snapshot lacks the writes in its logs.
        let others = (Files.names(in: place.directory) ?? []).filter { $0 != name }
        let isInner = Files.canonical(place.directory)?.hasSuffix("/\(Recovery.versionDirectory)")
        if logDir != nil || others.contains(where: LogFile.isLog)
            || isInner == true && !others.isEmpty
        {
            throw StorageError(
                .failed,
                "\(path) is only a part of a server's or a backup's files; name the zoo.cfg or the "
                    + "directory, with --to-zxid for an earlier state")
        }
        try self.init(place.directory, logDir: place.directory)
        loneSnapshot = name
    }

    private static func read(_ path: String) throws(StorageError) -> ServerConfiguration {
        if StateFile(named: try Place(path).file ?? "") == .snapshot {
            throw StorageError(
                .failed,
                "\(path) is a single snapshot; check it with aviary snapshot --verify, or pass it to aviary restore"
            )
        }

        do {
            return try ZooCfg.parse(
                try readTextFile(path, mayBeLatin1: true), file: path, flags: .stored(beside: path),
                exists: Files.exists,
                readFile: { file throws(TextFileError) in try readTextFile(file) }
            ).0
        } catch let error as TextFileError {
            throw StorageError(.failed, "\(path) \(error.reason)")
        } catch {
            throw StorageError(
                .failed, "\(path) is neither a directory nor a valid zoo.cfg: \(error)")
        }
    }

    /// The directory that directly contains the snapshots.
    func snapshots() throws(StorageError) -> String {
        if loneSnapshot != nil { return dataDir }
        return configuration == nil ? try Place.directory(dataDir) : try configured(dataDir)
    }

    /// The directory that directly contains the logs.
    func logs() throws(StorageError) -> String {
        if loneSnapshot != nil { return dataDir }
        return isLogDirConfigured ? try configured(logDir) : try Place.directory(logDir)
    }

    /// The `dataDir` itself, even if the operator has named its `version-2`.
    var outerDataDir: String {
        let parts = dataDir.split(separator: "/")
        guard configuration == nil, parts.last == Recovery.versionDirectory[...] else {
            return dataDir
        }
        let parent = parts.dropLast().joined(separator: "/")
        return dataDir.hasPrefix("/") ? "/" + parent : parent.isEmpty ? "." : parent
    }

    /// Resolves a directory from the `zoo.cfg` to its `version-2`, which is all that a server
    /// reads. If `version-2` is missing, the directory itself is returned, and treated as an empty
    /// `version-2`.
    private func configured(_ directory: String) throws(StorageError) -> String {
        try configuration?.checkForMisplacedFiles()
        let found = try Place.directory(directory)
        if !Files.exists("\(directory)/\(Recovery.versionDirectory)") {
            try MisplacedFiles.check(Files.names(in: found) ?? [], in: found, inner: [])
        }
        return found
    }

    /// Fails if there are snapshots but no transaction log, and the log may be in another
    /// directory.
    ///
    /// A `dataDir` without a log looks the same whether the server has logged nothing yet or keeps
    /// its log elsewhere. Only the `zoo.cfg` or the operator can settle that.
    func requireLog() throws(StorageError) {
        if loneSnapshot != nil { return }
        let files = try PosixFiles(reading: try snapshots())
        let logFiles = try PosixFiles(reading: try logs())
        let earlier = BackupFolder.earlierHistories(in: files.directory).map(\.name)
        if !earlier.isEmpty || Files.exists("\(files.directory)/\(Backup.incomingDirectory)") {
            throw StorageError(
                .missing,
                "\(dataDir) is a continuous backup without a current history"
                    + (earlier.isEmpty
                        ? "" : "; name one of its directories: \(earlier.joined(separator: ", "))"))
        }
        guard try LogFile.names(in: logFiles).isEmpty, try !SnapshotFile.all(in: files).isEmpty,
            try !SelfContainedMark.exists(in: files)
        else { return }
        // A log directory that a server has used has a `version-2`. A mount point whose disk is not
        // mounted has none.
        let isInUse = logFiles.directory.hasSuffix("/\(Recovery.versionDirectory)")
        if isLogDirStated && (isInUse || logFiles.directory == files.directory) { return }
        let advice =
            isLogDirStated
            ? "check that dataLogDir is right and its disk is mounted"
            : "pass the server's zoo.cfg instead of its dataDir, or its dataLogDir with --log-dir "
                + "(the same directory, if it has none). To restore a snapshot from the admin port, "
                + "name its file"
        throw StorageError(
            .failed,
            "there is no transaction log in \(logFiles.directory), so acknowledged writes could be "
                + "missing; \(advice)")
    }

    /// Fails if the latest state is that of one among several histories. An ensemble that came back empty
    /// looks no different from one that was restored on purpose, so only the operator can choose.
    func requireOneHistory() throws(StorageError) {
        let earlier = BackupFolder.earlierHistories(in: dataDir)
        guard loneSnapshot == nil, earlier.contains(where: { $0.ending == .diverged }) else {
            return
        }

        let lines = try SourceHistory.all(in: self).reversed()
            .filter { $0.kind == .current || $0.kind == .setAside(.diverged) }
            .map { "\n  \($0.name)  \($0.summary)" }
        throw StorageError(
            .missing,
            "the ensemble was restored or lost its data while \(dataDir) followed it, so the newest "
                + "history may lack your data; name one of these histories, oldest first, instead:"
                + lines.joined())
    }

    /// Fails if a standalone server would not start because its newest log is lost. Call it after
    /// `requireLog`, unless `isLogDirStated`.
    func requireNewestLog() throws(StorageError) {
        let directory = FileKind(logDir) == .absent ? logDir : try logs()
        try NewestLog.check(snapshots: try snapshots(), logs: directory)
    }
}
