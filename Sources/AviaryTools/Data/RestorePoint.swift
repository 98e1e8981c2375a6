import ArgumentParser
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire

/// The options that select a point in a backup's history.
struct RestorePoint: ParsableArguments {
    @Option(help: ArgumentHelp("The last transaction to restore.", valueName: "zxid"))
    var toZxid: IDArgument?

    @Option(
        help: ArgumentHelp(
            "Restore the state at this time, \(TimeArgument.help).", valueName: "time"))
    var toTime: TimeArgument?

    @Option(
        help: ArgumentHelp("The source's dataLogDir, if it has one.", valueName: "directory"),
        completion: .directory)
    var logDir: String?

    func validate() throws {
        if toZxid != nil && toTime != nil {
            throw ValidationError("Only one of --to-zxid and --to-time.")
        }
    }

    var target: Restoration.Target {
        toZxid.map { .zxid($0.zxid) } ?? toTime.map { .time($0.milliseconds) } ?? .end
    }

    /// Builds the tree as of this point. If no point was given and the latest tree lacks the
    /// subtree, the error explains how to choose an earlier point.
    func prepare<Source: FileSystem & ~Copyable>(
        _ restoration: inout Restoration, snapshots: borrowing Source, logs: borrowing Source
    ) throws(StorageError) -> DataTree {
        do throws(StorageError) {
            return try restoration.prepare(snapshots: snapshots, logs: logs)
        } catch {
            guard toZxid == nil, toTime == nil, error.code == .missing,
                error.message.hasPrefix("there is no /")
            else { throw error }
            throw StorageError(
                .missing,
                "\(error.message); if it was deleted, choose a point before that with --to-time or "
                    + "--to-zxid (`aviary log` shows the deletion)")
        }
    }

    /// Warns on standard error if `--to-time` is later than the backup, or the backup's member was
    /// not in sync, because the restored state may then be older than requested.
    ///
    /// - Parameters:
    ///   - last: the last transaction up to that time.
    ///   - directory: the directory that holds the snapshots.
    func warnIfTimeIsNotReached<Source: FileSystem & ~Copyable>(
        reached last: Zxid, snapshots: borrowing Source, logs: borrowing Source,
        in directory: String
    ) throws(StorageError) {
        guard last >= (try? SelfContainedMark.end(in: snapshots)) ?? last else { return }
        try BackupFreshness(last: last, snapshots: snapshots, logs: logs)?.warn(
            restoring: toTime?.milliseconds)
        guard let asked = toTime?.milliseconds else { return }
        // A backup writes its marker file last, so the marker's modification time is the time of
        // the backup. A server removes the marker, so files without one are treated as current.
        let taken = (try? Files.status(of: "\(directory)/\(SelfContainedMark.name)"))?.modified
        let end = ((taken ?? Clock.now.wallMilliseconds / 1000) + 1) * 1000
        guard asked > end else { return }
        let reached = try LogCursor.time(of: last, in: logs)
        guard asked > reached?.milliseconds ?? end else { return }
        let reason = taken == nil ? "is in the future" : "is after the backup was taken"
        let time =
            reached.map { " of \($0.text)" }
            ?? ", from before \(Timestamp(milliseconds: end).text)"
        writeToStandardError(
            "aviary: warning: \(Timestamp(milliseconds: asked).text) \(reason); the restored state "
                + "ends with the last transaction, \(last)\(time)\n")
    }

    /// Says on standard error how an ambiguous zxid or time was read.
    func mentionAmbiguities() {
        toZxid?.mentionRadix("--to-zxid")
        toTime?.mentionZone("--to-time")
    }
}
