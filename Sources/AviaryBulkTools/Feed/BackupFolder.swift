import AviaryCommandLine
package import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire

/// The directory of a continuous backup. Its `version-2` has one unbroken history. When that cannot go on,
/// it moves into a subdirectory, so that no restore can cross a gap unnoticed.
package struct BackupFolder: ~Copyable {
    /// Why a history was set aside. The raw value begins its directory's name.
    enum Ending: String {
        case gap = "before-gap"
        case damaged
        /// Never deleted, since it may be the only copy of the data that an ensemble has lost.
        case diverged
    }

    let path: String
    private let lock: DirectoryLock

    var current: String { "\(path)/\(Recovery.versionDirectory)" }
    var incoming: String { "\(path)/\(Backup.incomingDirectory)" }

    /// - Throws: if another backup is running, or the directory holds anything but a continuous backup.
    init(_ path: String) throws(StorageError) {
        let files: PosixFiles
        do throws(StorageError) {
            files = try PosixFiles(directory: path)
        } catch {
            throw StorageError(.failed, "cannot write to \(path): \(error.cause ?? error.finding)")
        }
        let other = (Files.names(in: files.directory) ?? []).first {
            ![Recovery.versionDirectory, Backup.incomingDirectory, "lost+found"].contains($0)
                && Self.ending(of: $0) == nil
        }
        let inner = "\(files.directory)/\(Recovery.versionDirectory)"
        let isForeign =
            try Files.exists(inner)
            ? BackupLog.cursor(in: PosixFiles(reading: inner)) == nil : other != nil
        if isForeign {
            throw StorageError(
                .failed,
                "\(path) is neither empty nor a continuous backup, or its file self-contained is "
                    + "damaged; name a new directory")
        }
        do throws(StorageError) {
            lock = try DirectoryLock(files)
        } catch {
            guard error.code == .inUse else { throw error }
            throw StorageError(.inUse, "another backup is writing to \(path)")
        }
        self.path = files.directory
    }

    /// Opens a directory for writing. A backup has every node regardless of its ACL, so only its owner
    /// may read it.
    static func open(_ directory: String) throws(StorageError) -> PosixFiles {
        var files = try PosixFiles(directory: directory)
        files.creationMode = 0o600
        return files
    }

    func removeIncoming() throws(StorageError) { try Self.remove(incoming) }

    /// Empties `incoming`.
    func prepareIncoming() throws(StorageError) -> PosixFiles {
        try Self.remove(incoming)
        try attempt("make \(incoming)") { try Files.makeDirectory(incoming, mode: 0o700) }
        return try Self.open(incoming)
    }

    /// Makes `incoming` the current history.
    ///
    /// - Returns: the directory that the former history has moved to, if there was one.
    func install(after ending: Ending) throws(StorageError) -> String? {
        var aside: String?
        if Files.exists(current) {
            var time = Clock.wallMilliseconds
            func name() -> String {
                "\(path)/\(ending.rawValue)-\(Timestamp(milliseconds: time).forFileNames)"
            }
            while Files.exists(name()) { time += 1000 }
            try attempt("make \(name())") { try Files.makeDirectory(name(), mode: 0o700) }
            try NewDirectory.syncParent(of: name())
            try FileText.rename(current, to: "\(name())/\(Recovery.versionDirectory)")
            aside = name()
        }
        try FileText.rename(incoming, to: current)
        return aside
    }

    /// Deletes the histories that ended in a gap or in damage before a time. Call only while the current
    /// history can be restored.
    ///
    /// - Returns: their directories.
    func removeHistories(endedBefore milliseconds: Int64) throws(StorageError) -> [String] {
        let limit = Timestamp(milliseconds: milliseconds).forFileNames
        let old = expendableHistories.filter { $0.suffix(limit.count) < limit }
        for directory in old { try Self.removeBackup(directory) }
        return old
    }

    /// Removes a directory that holds one history, whole or not.
    package static func removeBackup(_ directory: String) throws(StorageError) {
        try remove("\(directory)/\(Recovery.versionDirectory)")
        try remove(directory)
    }

    /// The histories that were set aside in a backup's directory, oldest first.
    static func earlierHistories(in path: String) -> [(name: String, ending: Ending)] {
        (Files.names(in: path) ?? []).compactMap { name in ending(of: name).map { (name, $0) } }
            .filter { Files.exists("\(path)/\($0.name)/\(Recovery.versionDirectory)") }
            .sorted { $0.name.suffix(timeLength) < $1.name.suffix(timeLength) }
    }

    /// The directories of the earlier histories that may be deleted, oldest first.
    var expendableHistories: [String] {
        Self.earlierHistories(in: path).filter { $0.ending != .diverged }.map {
            "\(path)/\($0.name)"
        }
    }

    /// When a history was last set aside, in milliseconds since 1970.
    var lastGap: Int64? { Self.earlierHistories(in: path).last.flatMap { Self.time(in: $0.name) } }

    var lastDivergence: Int64? {
        Self.earlierHistories(in: path).last { $0.ending == .diverged }.flatMap {
            Self.time(in: $0.name)
        }
    }

    private static func time(in name: String) -> Int64? {
        Timestamp(String(name.suffix(timeLength)))?.milliseconds
    }

    /// The length of `Timestamp.forFileNames`.
    private static let timeLength = 16

    /// The diverged histories beside a backup's `version-2`.
    static func diverged(beside directory: String) -> [String] {
        earlierHistories(in: "\(directory)/..").filter { $0.ending == .diverged }
            .compactMap { Files.canonical("\(directory)/../\($0.name)") }
    }

    private static func ending(of name: String) -> Ending? {
        name.wholeMatch(of: /(.+)-\d{8}T\d{6}Z/).flatMap { Ending(rawValue: String($0.1)) }
    }

    /// Removes a directory and the files in it, if it exists.
    private static func remove(_ directory: String) throws(StorageError) {
        guard let names = Files.names(in: directory) else { return }
        for path in names.map({ "\(directory)/\($0)" }) + [directory] {
            try attempt("remove \(path)") { try Files.remove(path) }
        }
    }
}
