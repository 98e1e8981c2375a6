import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire
import UnixSignals

struct BackupCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Back up a server, from its files or over the network.",
        usage: """
            aviary backup <zoo.cfg or data-dir> <out> [--log-dir <directory>] [--all] [--json]
            aviary backup <out> <login options> [--server <host:port>] [--json]
            aviary backup --follow <out> [--keep <duration>] [--server <host:port,…>] [--json]
            """,
        discussion: """
            A backup that is in sync contains every write that its server had acknowledged before the command started; \
            over the network, every write that the ensemble had. It is \
            built beside OUT, synced, verified by the recovery that a server starts with, and only \
            then renamed to OUT. OUT is for `aviary restore` and `aviary data restore-subtree`; a server \
            refuses to start on it. If the command is interrupted, delete the leftover directory \
            OUT.unfinished-PID.

            From files, it copies the newest valid snapshot, the logs after it, and a member's epochs \
            and list of members. The server may keep running. --all copies every snapshot and log, so that earlier \
            transactions can be restored, as far back as autopurge has kept them. If older logs \
            are missing, it names the range that the copy cannot restore. Given a zoo.cfg, \
            it asks the member whether it is in sync, records that, and exits with 1 if not. A running \
            member that cannot be asked counts as unknown. To back up a stopped member, name its dataDir. \
            Of a continuous backup with a subdirectory diverged-TIME, name one history, or copy all with --all.

            With OUT alone, it downloads a snapshot from an Aviary server's client port. That \
            needs an administrator's login: in an ensemble from `aviary init`, the client admin. \
            A server sends at most two snapshots at a time.

            With --follow, it downloads a snapshot, and then appends each transaction to OUT until it \
            is stopped. It needs an administrator's login too, continues on another of \
            the named servers if one fails, and resumes when it is started again. With --json it \
            prints one object for each event: time, event, message. The events are:
              ready        the directory can be restored
              connected    a member serves the stream
              waiting      a member delays it, or another program fills the disk
              retrying     a member has failed
              snapshot     the files were verified, and a snapshot was added
              gap          a new history starts: the members lack the next write
              damaged      a new history starts: the latest state cannot be built
              diverged     a new history starts: the ensemble was restored or emptied
              setAside     an earlier history was moved into a subdirectory
              deleted      such a subdirectory was deleted
              diskLow      history was deleted early
              damagedFile  an older file is damaged

            Otherwise, with --json there is one object: out, snapshots, logs (name, bytes), epochs, \
            lastZxid, nodes, ephemerals, containers, ttls, dataBytes, sessions, digest, inSync (null if \
            unknown), lastTime (if a log has it), notes.

            Examples:
              aviary backup /etc/aviary/zoo.cfg /backup/today
              aviary backup /srv/zk /backup/all --log-dir /srv/zklog --all
              aviary backup /backup/today --client-dir orders/clients/admin
              aviary backup --follow /backup/orders --keep 7d --client-dir orders/clients/admin

            Exit status: 0 the backup is complete and verified; 1 the latest state cannot be built, since files are corrupt or missing, or there are several, \
            or the member was not in sync; 2 wrong \
            usage, the transaction log was not found, no server sent a snapshot, or a file could \
            not be read or written. After a failure there is no OUT, except for the copy of a member \
            that was not in sync. With --follow: 0 stopped by a \
            signal; 2 wrong usage, no permission, or OUT cannot be used.
            """)

    @Option(
        help: ArgumentHelp("The dataDir, instead of the first argument.", valueName: "directory"),
        completion: .directory)
    var dataDir: String?

    @Option(help: .logDirectory, completion: .directory)
    var logDir: String?

    @Flag(help: "Copy every snapshot and log, not only the newest.")
    var all = false

    @Flag(help: "Keep OUT up to date over the network, until stopped.")
    var follow = false

    @Option(
        help: ArgumentHelp(
            "With --follow, how far back a restore can go, as in 12h or 30d. (default: 7d)",
            valueName: "duration"),
        transform: Self.retention)
    var keep: Retention?

    @Flag(help: "Print one JSON object.")
    var json = false

    @OptionGroup(title: "Over the network") var connection: AuthenticatedServers

    @Argument(
        help: ArgumentHelp(
            "The zoo.cfg or dataDir, unless over the network; then the directory to create, which "
                + "must be absent or empty.", valueName: "out"), completion: .directory)
    var paths: [String]

    /// A backup that was verified.
    private struct Result {
        var snapshots: [(name: String, byteCount: Int)] = []
        var logs: [(name: String, byteCount: Int)] = []
        var epochs: [String] = []
        var notes: [String] = []
        /// The notes that also go to standard error.
        var warnings: [String] = []
        let tree: TreeSnapshot
        let freshness: BackupFreshness?
    }

    private var out: String { paths[paths.count - 1] }
    /// The directory to back up; nil for a backup over the network.
    private var source: String? { dataDir ?? paths.dropLast().first }

    private static let sourceAdvice =
        "Name what to back up: aviary backup ZOO_CFG OUT, or over the network as an administrator: aviary "
        + "backup OUT --client-dir ENSEMBLE/clients/admin."

    private static let defaultRetention = Retention(milliseconds: 7 * 86_400_000)

    private static func retention(_ text: String) throws -> Retention {
        guard text.last?.isLetter == true, let milliseconds = IntervalText.milliseconds(of: text),
            milliseconds > 0
        else { throw ValidationError("write a whole number with s, m, h or d, as in 7d") }
        return Retention(milliseconds: milliseconds)
    }

    func validate() throws {
        if out.isEmpty { throw ValidationError("OUT is an empty path; name a new directory.") }
        if keep != nil, !follow { throw ValidationError("--keep needs --follow.") }
        if follow, source != nil {
            throw ValidationError("--follow works over the network; name only OUT, and --server.")
        }
        if paths.count > (dataDir == nil ? 2 : 1) { throw ValidationError(Self.sourceAdvice) }
        if source == nil, FileKind(out) == .file {
            throw ValidationError(
                "The destination is missing: aviary backup \(Words.forShell(out)) OUT.")
        }
        if source == nil, all || logDir != nil {
            throw ValidationError("--all and --log-dir need the server's zoo.cfg or dataDir.")
        }
        if source != nil, connection.servers.namedServers != nil {
            throw ValidationError("Name either --server or a zoo.cfg or dataDir, not both.")
        }
    }

    func run() async throws {
        if follow { return try await runUntilStopped() }
        if let found = NewDirectory.whatIsIn(out) {
            throw ToolExit.unusable("\(out) is not empty (\(found)); name a new directory")
        }
        if let source, !all {
            do { try ServerDirectories(source, logDir: logDir).requireOneHistory() } catch {
                throw ToolExit.because(error)
            }
        }

        let target = NewDirectory(out)
        let result: Result
        do {
            if let source {
                let directories = try ServerDirectories(source, logDir: logDir)
                let (state, applied) = try await BackupFreshness.state(of: directories)
                result = try copy(directories, state, reaching: applied, to: target)
            } else {
                result = try await download(to: target)
            }
            try target.complete()
        } catch {
            for (name, _) in BackupFolder.earlierHistories(in: target.temporaryPath) {
                try? BackupFolder.removeBackup("\(target.temporaryPath)/\(name)")
            }
            target.abandon(inner: Recovery.versionDirectory)
            if error is ExitCode || error is ValidationError { throw error }
            if let error = error as? StorageError, error.isDamage, source != nil {
                throw ToolExit.found(
                    "\(error.message). To keep the files as they are, copy dataDir and dataLogDir with cp -a"
                )
            }
            throw (error as? StorageError).map(ToolExit.because) ?? ToolExit.unusable("\(error)")
        }
        result.freshness?.warn()
        for warning in result.warnings { writeToStandardError("aviary: warning: \(warning)\n") }
        let output = Output()
        if json { output.json(json(of: result)) } else { report(result, output) }
        try output.finish()

        // The copy may be all that is left one day, but a job must not delete older backups for it.
        if result.freshness?.state == .outOfSync {
            throw ToolExit.found(
                "\(out) was kept, but is not a current backup; back up a member that is serving, or over the network"
            )
        }
    }

    private func runUntilStopped() async throws {
        let follower = try FeedFollower(connection, FeedQuery(backup: true))
        let signals = await UnixSignalsSequence(trapping: .sigint, .sigterm)
        let (out, keep, json) = (out, keep ?? Self.defaultRetention, json)
        do {
            try await withThrowingTaskGroup { group in
                group.addTask { for await _ in signals { break } }
                group.addTask {
                    try await ContinuousBackup(out, keep: keep, isJSON: json).run(follower)
                }
                while try await group.next() != nil { group.cancelAll() }
            }
        } catch let error as FeedError {
            throw ToolExit.unusable(error.message)
        } catch let error as StorageError {
            throw ToolExit.unusable(error.message)
        }
    }

    private func copy(
        _ directories: ServerDirectories, _ state: BackupFreshness.State, reaching applied: Zxid,
        to target: NewDirectory
    ) throws(StorageError) -> Result {
        let progress = Progress()
        defer { progress.finish() }
        try directories.requireLog()
        try directories.requireNewestLog()
        let files = try Place.open(try directories.snapshots(), progress)
        let logs = try Place.open(try directories.logs(), progress)
        var settings = Backup.Settings(recovery: .tools)
        settings.includesAll = all
        var backup = Backup(settings)
        var copy = try create(target)
        let marked = try SelfContainedMark.end(in: files)
        var confirmation = try SelfContainedMark.confirmation(in: files)
        let began = Clock.wallMilliseconds
        let tree = try backup.make(of: files, logs: logs, to: &copy) {
            Clock.sleep(milliseconds: 50)
        }
        try SelfContainedMark.check(tree.lastProcessedZxid, reaches: marked, in: files)
        let verdict = tree.lastProcessedZxid < applied ? .outOfSync : state
        // A standalone server's files are all that there is. A member may lag behind its leader.
        if marked == nil, let configuration = directories.configuration,
            configuration.ensemble == nil
        {
            confirmation = Checkpoint(tree.lastProcessedZxid, milliseconds: began)
        }
        try SelfContainedMark.write(
            upTo: tree.lastProcessedZxid, remark: verdict.rawValue, confirmation: confirmation,
            in: &copy)
        let freshness = try BackupFreshness(
            last: tree.lastProcessedZxid, snapshots: copy, logs: copy)
        for (name, _) in BackupFolder.earlierHistories(in: directories.dataDir) where all {
            let inner = "\(name)/\(Recovery.versionDirectory)"
            var earlier = try BackupFolder.open("\(target.temporaryPath)/\(inner)")
            try Backup.copyUnchanged(
                Place.open("\(directories.dataDir)/\(inner)", progress), to: &earlier)
            try NewDirectory.syncParent(of: earlier.directory)
        }
        var names = backup.epochs
        if let members = try FormerMembersFile(in: directories.outerDataDir).latest(with: files) {
            try members.save(to: &copy)
            names.append(StoredMembership.name)
        }

        // A member has a hole wherever it took a leader's snapshot, and nothing needs doing about that.
        let isContinuousBackup = try files.contains(CheckpointFile.name)
        let looksLikeMember = !backup.epochs.isEmpty && !isContinuousBackup
        let isMember = directories.configuration.map { $0.ensemble != nil } ?? looksLikeMember
        return Result(
            snapshots: backup.snapshots.map { ($0.name, $0.byteCount) },
            logs: backup.logs.map { ($0.name, $0.byteCount) }, epochs: names,
            notes: backup.notes + backup.holes, warnings: isMember ? [] : backup.holes,
            tree: tree.snapshot, freshness: freshness)
    }

    private func download(to target: NewDirectory) async throws -> Result {
        let servers = try connection.options()
        let logins = try servers.logins()
        guard logins.tls != nil || logins.hasLogin else {
            throw ValidationError(Self.sourceAdvice)
        }
        var copy = try create(target)
        let name = try await SnapshotFetch.run(servers, WordClient(logins), into: copy.directory)
        var recovery = Recovery(.tools)
        let tree: DataTree
        do throws(StorageError) {
            tree = try recovery.loadSnapshot(named: name, in: copy)
        } catch {
            throw StorageError(.failed, "the download is incomplete (\(error.finding)); try again")
        }
        if case .differs = recovery.digestVerdict(of: tree) {
            throw StorageError(.corrupt, "the snapshot's digest does not match; try another server")
        }
        try SelfContainedMark.write(
            upTo: tree.lastProcessedZxid, remark: BackupFreshness.State.inSync.rawValue, in: &copy)
        let size = try copy.list().first { $0.name == name }?.size ?? 0
        return Result(
            snapshots: [(name, size)], notes: recovery.notes, tree: tree.snapshot,
            freshness: try BackupFreshness(
                last: tree.lastProcessedZxid, snapshots: copy, logs: copy))
    }

    /// Creates the backup's directory. A backup contains every node regardless of its ACL, so only
    /// the directory's owner may read it.
    private func create(_ target: NewDirectory) throws(StorageError) -> PosixFiles {
        var copy = try PosixFiles(directory: "\(target.temporaryPath)/\(Recovery.versionDirectory)")
        copy.creationMode = 0o600
        for path in [target.temporaryPath, copy.directory] {
            do throws(Errno) {
                try Files.setMode(0o700, of: path)
            } catch {
                writeToStandardError("aviary: cannot make \(path) private: \(error)\n")
            }
        }
        return copy
    }

    // MARK: Output

    private func report(_ result: Result, _ output: Output) {
        output.line(output.good("\(out) holds everything up to \(result.tree.zxid)"))
        for file in result.snapshots + result.logs {
            output.line("  copied     \(file.name)  \(Words.count(file.byteCount, "byte"))")
        }
        for name in result.epochs { output.line("  copied     \(name)") }
        output.line("  last zxid  \(result.tree.zxid)")
        output.line("  tree       \(TreePrinter.words(TreeSummary(result.tree)))")
        output.line("  sessions   \(result.tree.sessions.count)")
        if let freshness = result.freshness { output.line(freshness.line) }
        for note in result.notes { output.line("  note       \(note)") }
    }

    private func json(of result: Result) -> JSONObject {
        func files(_ list: [(name: String, byteCount: Int)]) -> [JSONObject] {
            list.map { ["name": $0.name, "bytes": $0.byteCount] }
        }

        let fields: JSONObject = [
            "out": out, "snapshots": files(result.snapshots), "logs": files(result.logs),
            "epochs": result.epochs, "lastZxid": "\(result.tree.zxid)", "notes": result.notes,
        ]
        return fields.adding(
            TreeSummary(result.tree).json(of: result.tree), result.freshness?.json())
    }
}
