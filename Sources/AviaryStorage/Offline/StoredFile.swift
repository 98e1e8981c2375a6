package import AviaryWire

/// A file of a server's data, and whether a purge would remove it.
package struct StoredFile: Hashable, Sendable {
    package enum Kind: String, Hashable, Sendable {
        case snapshot
        case log
        /// Set aside when a leader's history replaced it.
        case replaced
    }

    package let kind: Kind
    package let name: String
    /// The zxid in the file's name.
    package let zxid: Zxid
    /// The file's size in bytes.
    package let size: Int
    package private(set) var isPurged = false

    /// All data files, by ascending zxid.
    ///
    /// - Parameter count: the number of snapshots that a purge keeps. They are assumed intact here;
    ///   the purge itself verifies them.
    package static func all<Files: FileSystem & ~Copyable>(
        snapshots files: borrowing Files, logs logFiles: borrowing Files, keeping count: Int
    ) throws(StorageError) -> [StoredFile] {
        let entries = try files.list()
        let logEntries = try logFiles.list()
        let snapshots = SnapshotFile.sorted(entries)
        let logs = LogFile.sorted(logEntries)
        var all = snapshots.map {
            StoredFile(kind: .snapshot, name: $0.name, zxid: $0.zxid, size: $0.size)
        }
        all += logs.map { StoredFile(kind: .log, name: $0.name, zxid: $0.zxid, size: $0.size) }
        all += entries.compactMap { SnapshotFile(replaced: $0) }.map {
            StoredFile(kind: .replaced, name: $0.name, zxid: $0.zxid, size: $0.size)
        }
        all += logEntries.compactMap { LogFile(replaced: $0) }.map {
            StoredFile(kind: .replaced, name: $0.name, zxid: $0.zxid, size: $0.size)
        }
        if count > 0, let oldest = snapshots.suffix(count).first, snapshots.count >= count {
            let needless = Set(LogFile.before(oldest.zxid, in: logs).map(\.name))
            for index in all.indices {
                switch all[index].kind {
                case .snapshot: all[index].isPurged = all[index].zxid < oldest.zxid
                case .log: all[index].isPurged = needless.contains(all[index].name)
                case .replaced: continue
                }
            }
        }
        return all.sorted { ($0.zxid, $0.name) < ($1.zxid, $1.name) }
    }
}
