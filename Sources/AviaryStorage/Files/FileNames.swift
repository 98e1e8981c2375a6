import AviaryWire

/// `log.` and `snapshot.` and the hexadecimal zxid that the file begins with or shows.
enum FileNames {
    static let logPrefix = "log."
    static let snapshotPrefix = "snapshot."
    static let unfinishedPrefix = "tmp."
    static func log(_ zxid: Zxid) -> String { logPrefix + zxid.hexadecimal }
    static func snapshot(
        _ zxid: Zxid, _ compression: SnapshotCompression = .none
    ) -> String {
        snapshotPrefix + zxid.hexadecimal + compression.suffix
    }
    /// While it is being written; nobody takes it for a snapshot.
    static func unfinished(_ snapshot: String) -> String { unfinishedPrefix + snapshot }
    /// A copy of what was cut off a log, for whoever wants to look.
    static func torn(_ log: String, at offset: Int) -> String { "torn.\(log).\(offset)" }

    /// The zxid in a name, if the name has this prefix and nothing else.
    static func zxid(in name: some StringProtocol, prefix: String) -> Zxid? {
        guard name.hasPrefix(prefix), let value = UInt64(name.dropFirst(prefix.count), radix: 16)
        else { return nil }
        return Zxid(Int64(bitPattern: value))
    }
}

/// A transaction log by its name: the zxid is that of its first entry.
package struct LogFile: Hashable, Sendable {
    let zxid: Zxid
    let name: String
    let size: Int

    init?(_ entry: FileEntry) { self.init(entry, named: entry.name) }

    /// One that a leader's history has replaced.
    init?(replaced entry: FileEntry) {
        guard let name = ReplacedFiles.parse(entry.name)?.original else { return nil }
        self.init(entry, named: name)
    }

    private init?(_ entry: FileEntry, named name: String) {
        guard let zxid = FileNames.zxid(in: name, prefix: FileNames.logPrefix) else { return nil }
        self.zxid = zxid
        self.name = entry.name
        self.size = entry.size
    }

    /// By ascending zxid.
    static func sorted(_ entries: [FileEntry]) -> [LogFile] {
        entries.compactMap { LogFile($0) }.sorted { $0.zxid < $1.zxid }
    }

    /// The names of a directory's logs, by ascending zxid.
    package static func names<Files: FileSystem & ~Copyable>(
        in files: borrowing Files
    ) throws(StorageError) -> [String] {
        sorted(try files.list()).map(\.name)
    }

    /// Whether a file of this name is a log, be it one that a leader's history has replaced.
    package static func isLog(_ name: String) -> Bool {
        let entry = FileEntry(name: name, size: 0)
        return LogFile(entry) != nil || LogFile(replaced: entry) != nil
    }

    /// What an operator should hear who named a directory without logs: they may be elsewhere.
    package static func noteThatNoneIs(in directory: String) -> String {
        "there is no log in \(directory); if the server has a dataLogDir, name it with --log-dir"
    }

    /// Those that a start from a snapshot does not need.
    static func before(_ snapshot: Zxid, in logs: [LogFile]) -> [LogFile] {
        let firstNeeded = logs.last { $0.zxid <= snapshot }?.zxid ?? snapshot
        return logs.filter { $0.zxid < firstNeeded }
    }

    /// The logs of a server that may be writing them: each but the last has its final size.
    ///
    /// A listing alone can have the size that a log had before the next one, which it has too, was
    /// begun. So the names are of one listing, and the sizes of another after it.
    ///
    /// - Parameter chosen: the names of those that are wanted, which may be replaced ones; nil is all that
    ///   are in use.
    static func settled<Files: FileSystem & ~Copyable>(
        in files: borrowing Files, named chosen: [String]? = nil
    ) throws(StorageError) -> [LogFile] {
        let names = Set(try files.list().map(\.name))
        let entries = try files.list().filter { names.contains($0.name) }
        guard let chosen else { return sorted(entries) }
        return entries.filter { chosen.contains($0.name) }
            .compactMap { LogFile($0) ?? LogFile(replaced: $0) }.sorted { $0.zxid < $1.zxid }
    }
}

/// A snapshot by its name: what is after the zxid has to be replayed on it.
package struct SnapshotFile: Hashable, Sendable {
    let zxid: Zxid
    package let name: String
    let size: Int
    let compression: SnapshotCompression

    init?(_ entry: FileEntry) { self.init(entry, named: entry.name) }

    /// One that has not got its name yet.
    init?(unfinished entry: FileEntry) {
        let prefix = FileNames.unfinishedPrefix
        guard entry.name.hasPrefix(prefix) else { return nil }
        self.init(entry, named: String(entry.name.dropFirst(prefix.count)))
    }

    /// One that a leader's history has replaced.
    init?(replaced entry: FileEntry) {
        guard let name = ReplacedFiles.parse(entry.name)?.original else { return nil }
        self.init(entry, named: name)
    }

    private init?(_ entry: FileEntry, named name: String) {
        let compression =
            [SnapshotCompression.gz, .snappy].first { name.hasSuffix($0.suffix) } ?? .none
        let stem = name.dropLast(compression.suffix.count)
        guard let zxid = FileNames.zxid(in: stem, prefix: FileNames.snapshotPrefix) else {
            return nil
        }
        self.zxid = zxid
        self.name = entry.name
        self.size = entry.size
        self.compression = compression
    }

    /// By ascending zxid.
    static func sorted(_ entries: [FileEntry]) -> [SnapshotFile] {
        entries.compactMap { SnapshotFile($0) }.sorted { ($0.zxid, $0.name) < ($1.zxid, $1.name) }
    }

    package static func all<Files: FileSystem & ~Copyable>(
        in files: borrowing Files
    ) throws(StorageError) -> [SnapshotFile] {
        sorted(try files.list())
    }
}
