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

    /// Builds the tree as of this point. If the subtree is missing there, or partly deleted, the
    /// error or a warning gives the command for the point before its deletion.
    func prepare(
        _ restoration: inout Restoration, from source: RestoreSource,
        snapshots: borrowing ServerFiles,
        logs: borrowing ServerFiles, advice: UndoAdvice?
    ) throws(StorageError) -> DataTree {
        let tree: DataTree
        do throws(StorageError) {
            tree = try source.read(with: &restoration, snapshots, logs)
        } catch {
            guard let advice, let point = restoration.pointWithoutSubtree else { throw error }
            let explanation = advice.forMissingSubtree(at: point)
            throw StorageError(.missing, "\(error.message); \(explanation)")
        }

        // Reading all logs is expensive, and the tree shows when the point cannot be inside a run.
        if target != .end, restoration.subtreeEndsWithDelete {
            advice?.warnIfInsideRun(tree.lastProcessedZxid)
        }
        return tree
    }

    /// Warns on standard error if the whole backup is restored and may be stale, or if the point follows a divergence.
    func warnIfStale(
        reached last: Zxid, snapshots: borrowing ServerFiles, logs: borrowing ServerFiles
    ) throws(StorageError) {
        guard last >= (try? SelfContainedMark.end(in: snapshots)) ?? last else {
            return BackupFreshness.warnOfDivergence(beside: snapshots.directory)
        }
        try BackupFreshness(last: last, snapshots: snapshots, logs: logs)?.warn()
    }

    /// Says on standard error how an ambiguous zxid or time was read.
    func mentionAmbiguities() {
        toZxid?.mentionRadix("--to-zxid")
        toTime?.mentionZone("--to-time")
    }
}
