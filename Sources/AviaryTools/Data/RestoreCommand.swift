import ArgumentParser
import AviaryCommandLine
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire

package struct RestoreCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Make a data directory from a backup, as of any transaction in it.",
        discussion: """
            Recovers the backup up to and including one transaction, the last one unless --to-zxid \
            or --to-time says otherwise, and writes one new snapshot of it into NEWDIR. The backup \
            is not changed; any dataDir will do for one. A server then starts on NEWDIR. If it has a \
            dataLogDir, that must be empty too.

            A server turns away clients that have seen later transactions than it has. So what is \
            restored begins a new epoch, later than all before: clients that ran on are served, or \
            hear that their session is over. The epoch follows from the time; to restore several \
            members one by one, give each the --epoch that the first one printed. With --keep-zxid \
            transactions go on where they were, for data that is only looked at.

            --to-time takes the state before the first transaction, in the order of zxids, that \
            is later. `aviary log BACKUP` shows zxids and times. Only a backup made with --all \
            goes back behind its newest snapshot. Snapshots of ZooKeeper may hold transactions \
            later than their name; then an older one is taken, and if there is none, what is \
            between cannot be restored.

            Sessions and ephemeral nodes are kept, and expire unless their clients come back; \
            with --drop-ephemerals they end at once. Do that when transactions are lost: clients \
            that go on are not told which of the nodes they watch went back. A subtree never keeps \
            any.

            With --json there is one object: directory, written, snapshot (what it began with), \
            replayed, lastZxid, lastTime (if a log has it), toTime (as it was understood), epoch (null with --keep-zxid), nodes, ephemerals, containers, ttls, \
            dataBytes, sessions, digest, droppedSessions, droppedEphemerals, epochs, notes.

            Examples:
              aviary restore /backup/2026-11-21 /var/lib/aviary
              aviary restore /backup/all /tmp/before --to-zxid 0x1000007ff
              aviary restore /backup/all /tmp/before --to-time 2026-11-21T04:46:00Z --dry-run
              aviary restore /backup/all /tmp/app --subtree /app --as /restored/app

            Exit status: 0 restored; 1 the backup is damaged or does not lead to what was asked \
            for; 2 wrong use, or something could not be read or written.
            """)

    @Argument(help: "A backup, or any dataDir.", completion: .directory)
    var backup: String

    @Argument(
        help: "The dataDir to fill; absent or empty (a myid may be in it).", completion: .directory)
    var newDir: String

    @Option(help: ArgumentHelp("The last transaction to have.", valueName: "zxid"))
    var toZxid: IDArgument?

    @Option(
        help: ArgumentHelp(
            "Nothing later, \(TimeArgument.help).", valueName: "time"))
    var toTime: TimeArgument?

    @Option(
        help: ArgumentHelp(
            "Only this path, what is below it, and what leads to it.",
            valueName: "path"))
    var subtree: PathArgument?

    @Option(name: .customLong("as"), help: ArgumentHelp("Put it here instead.", valueName: "path"))
    var newPath: PathArgument?

    @Option(
        help: ArgumentHelp("Where the logs are, if not in the backup.", valueName: "directory"),
        completion: .directory)
    var logDir: String?

    @Option(
        help: ArgumentHelp(
            "The epoch to begin, to have the same on several members.", valueName: "number"))
    var epoch: Int64?

    @Flag(help: "Begin no new epoch: servers will turn away clients that have seen more.")
    var keepZxid = false

    @Flag(help: "End all sessions, as if each had been closed.")
    var dropEphemerals = false

    @Flag(help: "Say what would be done, and write nothing.")
    var dryRun = false

    @Flag(help: "One JSON object.")
    var json = false

    /// What may be in a dataDir before there is data: a member's number, a mark that it may begin
    /// with nothing, and what a file system keeps for itself.
    private static let allowedNames = [
        "myid", "initialize", "lost+found", Recovery.versionDirectory,
    ]

    func validate() throws {
        if toZxid != nil && toTime != nil {
            throw ValidationError("Only one of --to-zxid and --to-time.")
        }
        if epoch != nil && keepZxid {
            throw ValidationError("Only one of --epoch and --keep-zxid.")
        }
        if newPath != nil && subtree == nil {
            throw ValidationError("--as says where a --subtree goes.")
        }
        do throws(StorageError) { _ = try settings() } catch {
            throw ValidationError(error.message)
        }
    }

    private func settings() throws(StorageError) -> Restoration.Settings {
        var settings = Restoration.Settings(recovery: .tools)
        if let toZxid { settings.target = .zxid(toZxid.zxid) }
        if let toTime { settings.target = .time(toTime.milliseconds) }
        if let subtree {
            settings.subtree = try Subtree(path: subtree.path, newPath: newPath?.path)
        }
        settings.dropsEphemerals = dropEphemerals
        return settings
    }

    func run() throws {
        let output = Output()
        let progress = Progress()
        defer { progress.finish() }
        toZxid?.mentionRadix("--to-zxid")
        toTime?.mentionZone("--to-time")
        let inner = "\(newDir)/\(Recovery.versionDirectory)"
        let allowed = Self.allowedNames + SetAside.names(in: newDir)
        if let found = NewDirectory.whatIsIn(newDir, besides: allowed)
            ?? NewDirectory.whatIsIn(inner)
        {
            throw ToolExit.unusable(
                "\(newDir) is not empty (\(found)); name a new directory, or run `aviary data "
                    + "set-aside` on it")
        }
        do throws(StorageError) {
            let directory = try Place.directory(backup)
            let logDirectory = try Place.directory(logDir ?? backup)
            let files = try Place.open(directory, progress)
            let logs = try Place.open(logDirectory, progress)
            if try LogFile.names(in: logs).isEmpty {
                writeToStandardError("aviary: \(LogFile.noteThatNoneIs(in: logs.directory))\n")
            }
            var restoration = Restoration(try settings())
            var tree = try restoration.prepare(snapshots: files, logs: logs)
            let last = tree.lastProcessedZxid
            let time = try LogCursor.time(of: last, in: logs)
            let epoch = keepZxid ? nil : try chooseEpoch(files, logs)
            if let epoch { tree.beginEpoch(epoch) }
            let epochs = dryRun ? [] : try write(tree, epoch, files)
            progress.finish()
            report(
                Result(restoration, tree.snapshot, last, time, epoch, epochFiles: epochs), output)
        } catch {
            progress.finish()
            throw ToolExit.because(error)
        }
        try output.finish()
    }

    private func chooseEpoch(
        _ files: borrowing ServerFiles, _ logs: borrowing ServerFiles
    ) throws(StorageError) -> Int64 {
        let known = max(
            try NewestZxid.epoch(snapshots: files, logs: logs),
            try SetAside.latestEpoch(in: newDir))
        return try RestoredEpoch.choose(
            named: epoch, after: known, atMilliseconds: Clock.wallMilliseconds)
    }

    /// Fills `version-2` under another name first: a server never starts on half of it.
    private func write(
        _ tree: borrowing DataTree, _ epoch: Int64?, _ files: borrowing ServerFiles
    ) throws(StorageError) -> [String] {
        let target = NewDirectory("\(newDir)/\(Recovery.versionDirectory)")
        do throws(StorageError) {
            var copy = try PosixFiles(directory: target.temporaryPath)
            let epochs = try Restoration.write(
                tree.snapshot, epoch: epoch, epochsFrom: files, to: &copy)
            var recovery = Recovery(.tools)
            let written = try recovery.rehearse(snapshots: copy, logs: copy)
            guard written.digest == tree.digest, written.nodeCount == tree.nodeCount else {
                throw StorageError(
                    .corrupt, "what was written to \(newDir) does not read back; check the disk")
            }
            try target.complete()
            return epochs
        } catch {
            target.abandon(inner: nil)
            throw error
        }
    }

    // MARK: Output

    private struct Result {
        let restoration: Restoration
        let snapshot: TreeSnapshot
        /// The last transaction that is in it.
        let last: Zxid
        /// When it was; nil if only a snapshot has it.
        let time: Timestamp?
        let epoch: Int64?
        let epochFiles: [String]
        let summary: TreeSummary
        let notes: [String]

        init(
            _ restoration: Restoration, _ snapshot: TreeSnapshot, _ last: Zxid, _ time: Timestamp?,
            _ epoch: Int64?, epochFiles: [String]
        ) {
            self.restoration = restoration
            self.snapshot = snapshot
            self.last = last
            self.time = time
            self.epoch = epoch
            self.epochFiles = epochFiles
            summary = TreeSummary(snapshot)
            notes = restoration.recovery.notes
        }
    }

    private func report(_ result: Result, _ output: Output) {
        let restoration = result.restoration
        if json {
            output.json { write(result, &$0) }
            return
        }
        let verb = dryRun ? "would hold" : "holds"
        let what = subtree.map { "\($0.path.shown) as of" } ?? "everything up to"
        output.line(output.good("\(newDir) \(verb) \(what) \(result.last)"))
        output.line(
            "  from       \(restoration.recovery.start?.name ?? "nothing") and "
                + "\(Words.count(restoration.recovery.replayed, "transaction")) after it")
        output.line("  last zxid  \(result.last)")
        if let time = result.time { output.line("  written    \(time.text)") }
        if let toTime { output.line("  asked for  \(toTime.time.text)") }
        if let epoch = result.epoch { output.line("  epoch      \(epoch), a new one") }
        output.line("  tree       \(TreePrinter.words(result.summary))")
        output.line("  sessions   \(result.snapshot.sessions.count)")
        output.line("  digest     0x\(String(result.snapshot.digest, radix: 16))")
        if subtree != nil || dropEphemerals {
            output.line(
                "  dropped    \(Words.count(restoration.droppedEphemerals, "ephemeral node")), "
                    + Words.count(restoration.droppedSessions, "session"))
        }
        if result.epoch == nil {
            for name in result.epochFiles { output.line("  copied     \(name)") }
        }
        for note in result.notes { output.line("  note       \(note)") }
    }

    private func write(_ result: Result, _ json: inout JSONWriter) {
        let restoration = result.restoration
        json.beginObject()
        json.add("directory", newDir)
        json.add("written", !dryRun)
        if let start = restoration.recovery.start { json.add("snapshot", start.name) }
        json.add("replayed", restoration.recovery.replayed)
        json.add("lastZxid", result.last)
        if let time = result.time { json.add("lastTime", time.text) }
        if let toTime { json.add("toTime", toTime.time.text) }
        if let epoch = result.epoch { json.add("epoch", epoch) } else { json.addNull("epoch") }
        json.add(result.summary)
        json.add("sessions", result.snapshot.sessions.count)
        json.add("digest", hexadecimal: result.snapshot.digest)
        json.add("droppedSessions", restoration.droppedSessions)
        json.add("droppedEphemerals", restoration.droppedEphemerals)
        json.add("epochs", result.epochFiles)
        json.add("notes", result.notes)
        json.endObject()
    }
}
