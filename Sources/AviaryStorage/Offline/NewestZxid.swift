package import AviaryWire

/// Finds the highest zxid in a server's files, even if they are corrupt.
package enum NewestZxid {
    /// The highest zxid in any log entry or file name; zero if there is none.
    package static func find<Files: FileSystem & ~Copyable>(
        snapshots files: borrowing Files, logs logFiles: borrowing Files
    ) throws(StorageError) -> Zxid {
        var newest = SnapshotFile.sorted(try files.list()).last?.zxid ?? .zero
        guard let log = LogFile.sorted(try logFiles.list()).last else { return newest }
        newest = max(newest, log.zxid)
        do throws(StorageError) {
            var cursor = try LogCursor(logFiles, names: [log.name])
            while let record = try cursor.next(logFiles) {
                newest = max(newest, record.entry.header.zxid)
            }
        } catch {
            // Nothing can be read past the corruption.
        }
        return newest
    }

    /// The latest epoch that clients may have seen: the last transaction's epoch, or a later epoch
    /// that the member has accepted since.
    package static func epoch<Files: FileSystem & ~Copyable>(
        snapshots files: borrowing Files, logs logFiles: borrowing Files
    ) throws(StorageError) -> Int64 {
        var epoch = Int64(try find(snapshots: files, logs: logFiles).epoch)
        for name in EpochFiles.names {
            epoch = max(epoch, try EpochFiles.epoch(name, in: files) ?? 0)
        }
        return epoch
    }
}
