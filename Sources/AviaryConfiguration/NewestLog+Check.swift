package import AviaryStorage
import AviarySystem

/// The check for a lost log, which the server and the offline tools share.
extension NewestLog {
    /// Checks that a standalone server's newest log exists. Neither directory needs to.
    ///
    /// - Throws: `missing` if the log is lost.
    package static func check(snapshots: String, logs: String) throws(StorageError) {
        guard let finding = finding(snapshots: snapshots, logs: logs) else { return }

        // A directory that this user cannot list may well have the log.
        do { try Files.checkAccess(to: logs) } catch {
            if error == .permissionDenied {
                throw StorageError(
                    .failed, "cannot read the directory \(logs): \(error)", isDenied: true)
            }
        }

        let remedy =
            try SnapshotFile.all(in: PosixFiles(reading: snapshots)).isEmpty
            ? "aviary data repair has no snapshot to keep: run aviary data set-aside, and then restore a "
                + "backup or start with an empty tree"
            : "give up its writes with aviary data repair, or run aviary data set-aside and aviary restore. "
                + "If you have put older files here on purpose, aviary data repair keeps them, and ends "
                + "their sessions"
        throw StorageError(
            .missing,
            "\(finding); check that dataLogDir is right and its disk is mounted. If the log is lost, \(remedy)"
        )
    }

    private static func finding(snapshots: String, logs: String) -> String? {
        // A record is void once a member has used the data, since a leader may replace its logs.
        let kind = try? DirectoryKind(of: PosixFiles(reading: snapshots))
        if kind == .member || kind == .restored { return nil }

        // A running server records a log after it has created it, so read the record first. Logs in the
        // wrong one of the two directories are not lost, and recovery reports them.
        let record = (try? readTextFile("\(snapshots)/\(fileName)")).flatMap(NewestLog.init(text:))
        let present = [logs, snapshots].flatMap { Files.names(in: $0) ?? [] }
        if let record, record.isMissing(among: present) {
            return "\(record.name), the newest transaction log, is missing from \(logs)"
        }

        // Releases up to 1.1.0 recorded only the directory of the log, and only if it was a separate one.
        // If that exists and contains no log, nothing was logged.
        guard let directory = try? readTextFile("\(snapshots)/\(StateFile.separateLog.name)"),
            !present.contains(where: LogFile.isLog),
            Files.names(in: directory)?.contains(where: LogFile.isLog) != false
        else { return nil }
        return
            "there is no transaction log in \(logs), but this data was last logged to \(directory)"
    }
}
