import ArgumentParser
import AviaryCommandLine
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire

package struct BackupCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Copy the state of a running or stopped server from its files.",
        usage: "aviary backup <data-dir> <out> [--log-dir <directory>] [--all] [--json]",
        discussion: """
            Copies the newest valid snapshot and the logs from it on, each up to its last whole \
            transaction, and the epoch files of an ensemble's member. The server may go on: what \
            it acknowledged before the command began is in the copy, and of what it wrote since, \
            everything up to one transaction.

            The copy is made beside OUT, synced, recovered as a start would, and renamed to OUT \
            only then. OUT is a dataDir: a server can start on it (on a copy of it, if you want \
            to keep it), and `aviary restore` goes back in it. myid is not copied.

            With --all, every snapshot and log that is still there is copied, so that restore can \
            go back to earlier transactions. How far that is depends on autopurge.

            With --json there is one object: out, snapshots, logs (name, bytes), epochs, \
            lastZxid, nodes, ephemerals, containers, ttls, dataBytes, sessions, digest, notes.

            Examples:
              aviary backup /var/lib/aviary /backup/2026-11-21
              aviary backup /srv/zk /backup/all --log-dir /srv/zklog --all
              aviary backup /etc/zookeeper/conf/zoo.cfg /backup/today

            Exit status: 0 the backup is there; 1 the files are damaged, so that a server would \
            not start on them; 2 wrong use, the transaction log was not found, or something \
            could not be read or written. Unless it is 0, there is no OUT.
            """)

    @Option(
        help: ArgumentHelp("The dataDir, if it does not stand before OUT.", valueName: "directory"),
        completion: .directory)
    var dataDir: String?

    @Option(
        help: ArgumentHelp("The dataLogDir of zoo.cfg, if it has one.", valueName: "directory"),
        completion: .directory)
    var logDir: String?

    @Flag(help: "Every snapshot and log, not only what a start needs.")
    var all = false

    @Flag(help: "One JSON object.")
    var json = false

    @Argument(
        help: ArgumentHelp(
            "The dataDir, or the zoo.cfg that names it; then the directory to make, which must be "
                + "absent or empty.", valueName: "out"), completion: .directory)
    var paths: [String]

    private var out: String { paths[paths.count - 1] }
    private var source: String { dataDir ?? paths[0] }

    func validate() throws {
        if paths.count != (dataDir == nil ? 2 : 1) {
            throw ValidationError("Write what to copy and where to: aviary backup DATADIR OUT.")
        }
    }

    func run() throws {
        let output = Output()
        let progress = Progress()
        defer { progress.finish() }
        let target = NewDirectory(out)
        if let found = NewDirectory.whatIsIn(out) {
            throw ToolExit.unusable("\(out) is not empty (\(found)); name a new directory")
        }
        var settings = Backup.Settings(recovery: .tools)
        settings.includesAll = all
        var backup = Backup(settings)
        do throws(StorageError) {
            let directories = try Place.directories(source, logDir: logDir)
            let files = try Place.open(directories.data, progress)
            let logs = try Place.open(directories.logs, progress)
            try requireLog(in: logs)
            let tree = try copy(files, logs, to: target, &backup)
            progress.finish()
            report(backup, tree.snapshot, output)
        } catch {
            progress.finish()
            throw ToolExit.because(error)
        }
        try output.finish()
    }

    /// Without a log, a dataDir looks the same whether the server has logged nothing yet or logs elsewhere.
    /// Only its zoo.cfg or the operator can say which.
    private func requireLog(in logs: borrowing ServerFiles) throws(StorageError) {
        guard try LogFile.names(in: logs).isEmpty else { return }
        let isStated = logDir != nil || FileKind(source) == .file
        if isStated && logs.directory.hasSuffix("/\(Recovery.versionDirectory)") { return }
        throw StorageError(
            .failed,
            "there is no transaction log in \(logs.directory), so the backup could lack acknowledged "
                + "writes; pass the server's zoo.cfg instead of its dataDir, or its dataLogDir with "
                + "--log-dir")
    }

    private func copy(
        _ files: borrowing ServerFiles, _ logs: borrowing ServerFiles, to target: NewDirectory,
        _ backup: inout Backup
    ) throws(StorageError) -> DataTree {
        do throws(StorageError) {
            var copy = try PosixFiles(
                directory: "\(target.temporaryPath)/\(Recovery.versionDirectory)")
            // It has every node, whatever its ACL.
            copy.creationMode = 0o600
            for path in [target.temporaryPath, copy.directory] {
                do throws(Errno) {
                    try Files.setMode(0o700, of: path)
                } catch {
                    writeToStandardError("aviary: cannot make \(path) private: \(error)\n")
                }
            }
            let tree = try backup.make(of: files, logs: logs, to: &copy) {
                Clock.sleep(milliseconds: 50)
            }
            try target.complete()
            return tree
        } catch {
            target.abandon(inner: Recovery.versionDirectory)
            throw error
        }
    }

    private func report(_ backup: Backup, _ snapshot: TreeSnapshot, _ output: Output) {
        let summary = TreeSummary(snapshot)
        if json {
            output.json { write(backup, snapshot, summary, &$0) }
            return
        }
        output.line(output.good("\(out) holds everything up to \(snapshot.zxid)"))
        for file in backup.snapshots + backup.logs {
            output.line("  copied     \(file.name)  \(Words.count(file.byteCount, "byte"))")
        }
        for name in backup.epochs { output.line("  copied     \(name)") }
        output.line("  last zxid  \(snapshot.zxid)")
        output.line("  tree       \(TreePrinter.words(summary))")
        output.line("  sessions   \(snapshot.sessions.count)")
        for note in backup.notes { output.line("  note       \(note)") }
    }

    private func write(
        _ backup: Backup, _ snapshot: TreeSnapshot, _ summary: TreeSummary,
        _ json: inout JSONWriter
    ) {
        json.beginObject()
        json.add("out", out)
        write("snapshots", backup.snapshots, &json)
        write("logs", backup.logs, &json)
        json.add("epochs", backup.epochs)
        json.add("lastZxid", snapshot.zxid)
        json.add(summary)
        json.add("sessions", snapshot.sessions.count)
        json.add("digest", hexadecimal: snapshot.digest)
        json.add("notes", backup.notes)
        json.endObject()
    }

    private func write(
        _ key: StaticString, _ files: [Backup.CopiedFile], _ json: inout JSONWriter
    ) {
        json.beginArray(key)
        for file in files {
            json.beginObject()
            json.add("name", file.name)
            json.add("bytes", file.byteCount)
            json.endObject()
        }
        json.endArray()
    }
}
