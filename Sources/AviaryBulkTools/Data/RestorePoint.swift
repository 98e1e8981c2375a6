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
            guard toZxid == nil, toTime == nil, restoration.lacksSubtree
            else { throw error }
            throw StorageError(
                .missing,
                "\(error.message); if it was deleted, choose a point before that with --to-time or "
                    + "--to-zxid (`aviary log` shows the deletion)")
        }
    }

    /// Warns on standard error if the whole backup is restored, and may be stale.
    func warnIfStale(
        reached last: Zxid, snapshots: borrowing ServerFiles, logs: borrowing ServerFiles
    ) throws(StorageError) {
        guard last >= (try? SelfContainedMark.end(in: snapshots)) ?? last else { return }
        try BackupFreshness(last: last, snapshots: snapshots, logs: logs)?.warn()
    }

    /// Says on standard error how an ambiguous zxid or time was read.
    func mentionAmbiguities() {
        toZxid?.mentionRadix("--to-zxid")
        toTime?.mentionZone("--to-time")
    }
}
