import AviaryConfiguration
import AviaryStorage
import AviarySystem

/// A server's `dataDir` and `dataLogDir`, from a command's arguments.
struct ServerDirectories {
    let dataDir: String
    let logDir: String
    /// The server's configuration; nil if a directory was named instead of a `zoo.cfg`.
    let configuration: ServerConfiguration?
    /// Whether a `zoo.cfg` or the operator has said where the log is.
    let isLogDirStated: Bool
    /// Whether the `zoo.cfg` has named `logDir`.
    private let isLogDirConfigured: Bool

    /// - Parameter path: a `zoo.cfg`, a `dataDir`, or the `version-2` in it.
    init(_ path: String, logDir: String?) throws(StorageError) {
        configuration = FileKind(path) == .file ? try Self.read(path) : nil
        dataDir = configuration?.dataDir ?? path
        self.logDir = logDir ?? configuration?.dataLogDir ?? path
        isLogDirStated = logDir != nil || configuration != nil
        isLogDirConfigured = logDir == nil && configuration != nil
    }

    private static func read(_ path: String) throws(StorageError) -> ServerConfiguration {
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

    /// The directory that holds the snapshots themselves.
    func snapshots() throws(StorageError) -> String {
        configuration == nil ? try Place.directory(dataDir) : try configured(dataDir)
    }

    /// The directory that holds the logs themselves.
    func logs() throws(StorageError) -> String {
        isLogDirConfigured ? try configured(logDir) : try Place.directory(logDir)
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

    /// A server reads only `version-2`. If that is missing, the parent directory stands in for an
    /// empty `version-2`.
    private func configured(_ directory: String) throws(StorageError) -> String {
        try configuration?.checkForMisplacedFiles()
        let found = try Place.directory(directory)
        if !Files.exists("\(directory)/\(Recovery.versionDirectory)") {
            try MisplacedFiles.check(Files.names(in: found) ?? [], in: found, inner: [])
        }
        return found
    }

    /// Fails if there are snapshots, and the transaction log may be somewhere else.
    ///
    /// Without a log, a `dataDir` looks the same whether the server has logged nothing yet or logs
    /// elsewhere. Only its `zoo.cfg` or the operator can say which.
    func requireLog() throws(StorageError) {
        let files = try PosixFiles(reading: try snapshots())
        let logFiles = try PosixFiles(reading: try logs())
        guard try LogFile.names(in: logFiles).isEmpty, try !SnapshotFile.all(in: files).isEmpty,
            try !SelfContainedMark.exists(in: files)
        else { return }
        // An empty mount point has no such directory.
        let isInUse = logFiles.directory.hasSuffix("/\(Recovery.versionDirectory)")
        if isLogDirStated && (isInUse || logFiles.directory == files.directory) { return }
        let advice =
            isLogDirStated
            ? "check that dataLogDir is right and its disk is mounted"
            : "pass the server's zoo.cfg instead of its dataDir, or its dataLogDir with --log-dir "
                + "(the same directory, if it has none)"
        throw StorageError(
            .failed,
            "there is no transaction log in \(logFiles.directory), so acknowledged writes could be "
                + "missing; \(advice)")
    }
}
