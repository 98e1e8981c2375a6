import ArgumentParser
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire
import Zab

struct RestoreCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Create a data directory from a backup, as of any transaction in it.",
        discussion: """
            Recovers the backup up to its last transaction, or up to --to-zxid or --to-time, and \
            writes the result as a snapshot into NEWDIR, owned by that directory's owner. The backup \
            is not changed. Pass a zoo.cfg as NEWDIR to check that its dataLogDir is empty too. To \
            restore nodes into a running ensemble, use `aviary data restore-subtree`.

            A server rejects clients that have seen later transactions than it has, so the restored \
            data starts a new epoch, derived from the time. To restore several members, give all the \
            same --epoch: the highest that --dry-run printed on any of them. --keep-zxid is for data that \
            is only inspected.

            --to-time selects the state before the first transaction, in zxid order, with a later \
            time. A time after the backup restores all of it, with a warning. \
            `aviary data verify BACKUP` lists the times that it can restore, and \
            `aviary log BACKUP` shows zxids and times. Only a backup made with --all goes back \
            before its newest snapshot. Apache's snapshots are fuzzy: if one holds transactions after \
            the target, an older one is needed.

            If a continuous backup has a subdirectory diverged-TIME, the command does not choose a \
            latest state. Name that subdirectory, or version-2 for the newest history.

            All sessions end, with their ephemeral nodes, so that no client continues with a lock that \
            the backup lacks. --no-drop-ephemerals keeps them for a move that loses no write, and \
            --keep-zxid for inspection. For such a move, stop the servers first, and restore from \
            the dataDir of the last leader. A subtree never keeps sessions, and the new parents \
            that --as gives it are open to everyone.

            A member starts with the list that `aviary data set-aside` has kept, or else with the \
            backup's, if its zoo.cfg is an older one of the same ensemble. The output names them. \
            It also lists the ensemble's settings as of that transaction, which the servers will enforce. \
            A subtree keeps none.

            With --json there is one object: directory, written, snapshot (what it began with), \
            replayed, lastZxid, lastTime (if a log has it), toTime (as it was understood), exact (with toTime), epoch (null with --keep-zxid), nodes, ephemerals, containers, ttls, \
            dataBytes, sessions, digest, droppedSessions, droppedEphemerals, epochs, inSync, settings, notes, advice, and members if known.

            Examples:
              aviary restore /backup/2026-11-21 /var/lib/aviary
              aviary restore /backup/all /tmp/before --to-zxid 0x1000007ff
              aviary restore /backup/all /tmp/before --to-time 2026-11-21T04:46:00Z --dry-run
              aviary restore /backup/all /tmp/app --subtree /app --as /restored/app

            Exit status: 0 restored; 1 the backup is empty, incomplete or corrupt, or does not contain the requested state, or has several; \
            2 wrong usage, the transaction log was not found, or a file could not be read or written.
            """)

    @Argument(
        help: "A backup, a snapshot from the admin port, or a server's zoo.cfg or dataDir.",
        completion: .file())
    var backup: String

    @Argument(
        help: "A new directory, a dataDir without data, or the zoo.cfg that names one.",
        completion: .file())
    var newDir: String

    @OptionGroup var point: RestorePoint

    @Option(
        help: ArgumentHelp(
            "Only this path, its descendants and its ancestors.",
            valueName: "path"), transform: PathArgument.init)
    var subtree: PathArgument?

    @Option(
        name: .customLong("as"), help: ArgumentHelp("Move the subtree here.", valueName: "path"),
        transform: PathArgument.init)
    var newPath: PathArgument?

    @Option(
        help: ArgumentHelp(
            "The epoch to begin, to have the same on several members.", valueName: "number"))
    var epoch: Int64?

    @Flag(help: "Start no new epoch; servers will reject clients that have seen later zxids.")
    var keepZxid = false

    @Flag(
        inversion: .prefixedNo,
        help:
            "End all sessions, as if each had been closed. The default, unless --keep-zxid is given."
    )
    var dropEphemerals: Bool?

    @Flag(help: "Start with the members in zoo.cfg, not with former ones or those of the backup.")
    var forgetMembers = false

    @Flag(help: "Print the result, and write nothing.")
    var dryRun = false

    @Flag(help: "Print one JSON object.")
    var json = false

    func validate() throws {
        if forgetMembers && keepZxid {
            throw ValidationError(
                "With --keep-zxid the tree's own members count; drop one of the flags.")
        }
        if epoch != nil && keepZxid {
            throw ValidationError("Only one of --epoch and --keep-zxid.")
        }
        if newPath != nil && subtree == nil {
            throw ValidationError("--as needs --subtree.")
        }
        if dropEphemerals == false && subtree != nil {
            throw ValidationError("A subtree keeps no sessions; drop --no-drop-ephemerals.")
        }
        do throws(StorageError) { _ = try settings() } catch {
            throw ValidationError(error.message)
        }
    }

    private var endsSessions: Bool { dropEphemerals ?? !keepZxid }

    private func settings() throws(StorageError) -> Restoration.Settings {
        var settings = Restoration.Settings(recovery: .tools)
        if let subtree {
            settings.subtree = try Subtree(path: subtree.path, newPath: newPath?.path)
        }
        settings.dropsEphemerals = endsSessions
        return settings
    }

    func run() throws {
        let output = Output()
        let progress = Progress()
        defer { progress.finish() }
        point.mentionAmbiguities()
        do throws(StorageError) {
            let server = try RestoredDirectory.emptyTarget(newDir)
            let target = RestoredDirectory(dataDir: server.dataDir)
            let chosen = try RestoreSource(backup, at: point, progress)
            let current = try chosen.current.snapshots(progress)
            let files = try chosen.history.snapshots(progress)
            let logs = try chosen.history.logs(progress)
            var settings = try settings()
            settings.target = chosen.target
            var restoration = Restoration(settings)
            var tree = try chosen.prepare(&restoration, subtree: settings.subtree)
            let last = tree.lastProcessedZxid
            let time = try LogCursor.time(of: last, in: logs)
            // Clients may have seen either history.
            let epoch =
                keepZxid
                ? nil
                : try max(
                    target.chooseEpoch(named: epoch, files, logs),
                    target.chooseEpoch(named: epoch, current, chosen.current.logs(progress)))
            if let epoch { tree.beginEpoch(epoch) }
            let members = try members(
                of: server, chosen.directories, current, logged: tree.loggedMembers)
            let epochs =
                dryRun
                ? try Restoration.epochFiles(epoch: epoch, epochsFrom: files)
                : try target.write(
                    tree, epoch: epoch, epochsFrom: files, clearDirectory: members.carryOut)
            progress.finish()
            let result = Result(
                restoration: restoration, snapshot: tree.snapshot, last: last, time: time,
                epoch: epoch, members: members, epochFiles: epochs,
                freshness: try BackupFreshness(last: last, snapshots: files, logs: logs),
                isExact: chosen.isExact, settings: tree.ensembleSettings)
            report(result, output)
            if !json, !dryRun {
                output.line(output.good("restored \(backup) into \(server.dataDir)"))
            }
        } catch {
            progress.finish()
            throw ToolExit.because(error)
        }
        try output.finish()
    }

    private func members(
        of server: ServerDirectories, _ source: ServerDirectories, _ files: borrowing ServerFiles,
        logged: EnsembleConfiguration?
    ) throws(StorageError) -> RestoredMembers {
        // Restoring only a subtree does not recreate the original ensemble, so the backup's
        // membership does not apply.
        let stored =
            subtree == nil
            ? try FormerMembersFile(in: source.outerDataDir).latest(with: files) : nil
        var members = try RestoredMembers(
            server, stored: stored, logged: logged, forgets: forgetMembers)
        if keepZxid { members.continueHistory(logged: logged, for: server.configuration) }
        return members
    }

    // MARK: Output

    private static let advice =
        "if writes were lost, restart the applications that remember node versions or sequence numbers, "
        + "such as Kafka, Solr, Helix and ClickHouse"

    private struct Result {
        let restoration: Restoration
        let snapshot: TreeSnapshot
        /// The last transaction in the restored tree.
        let last: Zxid
        /// That transaction's time; nil if the transaction is only in a snapshot.
        let time: Timestamp?
        let epoch: Int64?
        let members: RestoredMembers
        let epochFiles: [String]
        let freshness: BackupFreshness?
        let isExact: Bool
        let settings: EnsembleSettings

        var notes: [String] { restoration.recovery.notes + members.notes }

        var settingLines: [String] { settings.keys.map { "\($0)=\(settings[$0] ?? "")" } }
    }

    private func report(_ result: Result, _ output: Output) {
        let restoration = result.restoration
        if json { return output.json(json(of: result)) }
        let verb = dryRun ? "would hold" : "holds"
        let what = subtree.map { "\($0.path.shown) as of" } ?? "everything up to"
        output.line(output.good("\(newDir) \(verb) \(what) \(result.last)"))
        output.line(
            "  from       \(restoration.recovery.start?.name ?? "nothing") and "
                + "\(Words.count(restoration.recovery.replayed, "transaction")) after it")
        output.line("  last zxid  \(result.last)")
        if let time = result.time { output.line("  written    \(time.text)") }
        if let toTime = point.toTime { output.line("  asked for  \(toTime.time.text)") }
        if let epoch = result.epoch { output.line("  epoch      \(epoch), a new one") }
        output.line("  tree       \(TreePrinter.words(TreeSummary(result.snapshot)))")
        output.line("  sessions   \(result.snapshot.sessions.count)")
        output.line("  digest     0x\(String(result.snapshot.digest, radix: 16))")
        if let members = result.members.members {
            output.line("  members    \(members.ids.listed), \(result.members.origin)")
        }
        for line in result.settingLines {
            output.line("  setting    \(Path.shown(Array(line.utf8)))")
        }
        if result.settingLines.isEmpty { output.line("  settings   only those in zoo.cfg") }
        if subtree != nil || endsSessions {
            output.line(
                "  dropped    \(Words.count(restoration.droppedEphemerals, "ephemeral node")), "
                    + Words.count(restoration.droppedSessions, "session"))
        }
        if result.epoch == nil {
            for name in result.epochFiles { output.line("  copied     \(name)") }
        }
        if let freshness = result.freshness { output.line(freshness.line) }
        for note in result.notes { output.line("  note       \(note)") }
        output.line("  then       \(Self.advice)")
    }

    private func json(of result: Result) -> JSONObject {
        let restoration = result.restoration
        let fields: JSONObject = [
            "directory": newDir, "written": !dryRun, "snapshot": restoration.recovery.start?.name,
            "replayed": restoration.recovery.replayed, "lastZxid": "\(result.last)",
            "lastTime": result.time?.text, "toTime": point.toTime?.time.text,
            "exact": point.toTime == nil ? nil : result.isExact,
            "epoch": result.epoch ?? JSONObject.null, "epochs": result.epochFiles,
            "droppedSessions": restoration.droppedSessions,
            "droppedEphemerals": restoration.droppedEphemerals, "settings": result.settingLines,
            "notes": result.notes, "advice": Self.advice, "members": result.members.members?.ids,
        ]
        return fields.adding(
            TreeSummary(result.snapshot).json(of: result.snapshot),
            result.freshness?.json(withTime: false))
    }
}

extension DataTree {
    /// The settings that a server with this tree takes from it.
    fileprivate var ensembleSettings: EnsembleSettings {
        let stored = find(EnsembleSettings.path).flatMap { data(of: $0) }
        return EnsembleSettings(stored: stored ?? []).usable
    }
}
