package import AviaryWire

/// File names: `log.` or `snapshot.`, and the hexadecimal zxid of the first entry or of the tree.
enum FileNames {
    static let logPrefix = "log."
    static let snapshotPrefix = "snapshot."
    static let unfinishedPrefix = "tmp."
    static let tornPrefix = "torn."
    static func log(_ zxid: Zxid) -> String { logPrefix + zxid.hexadecimal }
    static func snapshot(
        _ zxid: Zxid, _ compression: SnapshotCompression = .none
    ) -> String {
        snapshotPrefix + zxid.hexadecimal + compression.suffix
    }
    /// The temporary name of a snapshot being written, which no server mistakes for a snapshot.
    static func unfinished(_ snapshot: String) -> String { unfinishedPrefix + snapshot }
    /// The name for a copy of a log's truncated tail, kept for inspection.
    static func torn(_ log: String, at offset: Int) -> String { "\(tornPrefix)\(log).\(offset)" }
    /// The temporary name of a small file's next version, which a crash may leave behind.
    static func beingReplaced(_ name: String) -> String { name + ".new" }

    /// The zxid in a name that consists of `prefix` and a hexadecimal number; otherwise nil.
    static func zxid(in name: some StringProtocol, prefix: String) -> Zxid? {
        guard name.hasPrefix(prefix), let value = UInt64(name.dropFirst(prefix.count), radix: 16)
        else { return nil }
        return Zxid(Int64(bitPattern: value))
    }
}

/// A transaction log file; the zxid in its name is that of its first entry.
package struct LogFile: Hashable, Sendable {
    let zxid: Zxid
    let name: String
    let size: Int

    init?(_ entry: FileEntry) { self.init(entry, named: entry.name) }

    /// A log that was set aside when a leader's history replaced it.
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

    /// The logs among `entries`, by ascending zxid.
    static func sorted(_ entries: [FileEntry]) -> [LogFile] {
        entries.compactMap { LogFile($0) }.sorted { $0.zxid < $1.zxid }
    }

    /// The names of a directory's logs, by ascending zxid.
    package static func names<Files: FileSystem & ~Copyable>(
        in files: borrowing Files
    ) throws(StorageError) -> [String] {
        sorted(try files.list()).map(\.name)
    }

    /// Whether this is the name of a log, including a replaced one.
    package static func isLog(_ name: String) -> Bool {
        let entry = FileEntry(name: name, size: 0)
        return LogFile(entry) != nil || LogFile(replaced: entry) != nil
    }

    /// The logs that recovery from this snapshot does not need.
    static func before(_ snapshot: Zxid, in logs: [LogFile]) -> [LogFile] {
        let firstNeeded = logs.last { $0.zxid <= snapshot }?.zxid ?? snapshot
        return logs.filter { $0.zxid < firstNeeded }
    }

    /// Lists the logs of a server that may be running, such that all but the last have their final
    /// size.
    ///
    /// A single listing could include a new log along with a stale size for its predecessor. So the
    /// names come from one listing, and the sizes from a later one.
    ///
    /// - Parameter chosen: the names to include, which may be replaced logs; nil means all live
    ///   logs.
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

/// A snapshot file; transactions after the zxid in its name must be replayed on it.
package struct SnapshotFile: Hashable, Sendable {
    package let zxid: Zxid
    package let name: String
    let size: Int
    let compression: SnapshotCompression

    init?(_ entry: FileEntry) { self.init(entry, named: entry.name) }

    /// A snapshot that still has its temporary name.
    init?(unfinished entry: FileEntry) {
        let prefix = FileNames.unfinishedPrefix
        guard entry.name.hasPrefix(prefix) else { return nil }
        self.init(entry, named: String(entry.name.dropFirst(prefix.count)))
    }

    /// A snapshot that was set aside when a leader's history replaced it.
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

    /// The snapshots among `entries`, by ascending zxid.
    static func sorted(_ entries: [FileEntry]) -> [SnapshotFile] {
        entries.compactMap { SnapshotFile($0) }.sorted { ($0.zxid, $0.name) < ($1.zxid, $1.name) }
    }

    package static func all<Files: FileSystem & ~Copyable>(
        in files: borrowing Files
    ) throws(StorageError) -> [SnapshotFile] {
        sorted(try files.list())
    }
}
