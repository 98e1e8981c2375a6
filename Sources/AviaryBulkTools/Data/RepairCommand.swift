import ArgumentParser
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire
import Zab

struct RepairCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "repair",
        abstract: "Truncate the corrupt log of a stopped standalone server, and list what is lost.",
        discussion: """
            Keeps every transaction up to the first corrupt or missing one, and prints the intact \
            ones after it that it discards. It writes the result as a snapshot in a new epoch, and \
            closes all sessions, because their clients may have seen discarded writes. The old files \
            are set aside, not deleted; the output has the command that brings them back. If the \
            newest log is missing, the repair keeps what the other files have.

            A torn last entry needs no repair: it was never acknowledged, and a starting server \
            truncates it. A member of an ensemble is refused: it repairs itself from its leader.

            With --json there is one object per discarded transaction, as from `aviary log`, and \
            then one with needed, repaired, and if needed lastZxid, discarded, corruptions (file, \
            offset), epoch and undo.

            Examples:
              aviary data repair /etc/aviary/zoo.cfg --dry-run
              aviary data repair /etc/aviary/zoo.cfg

            Exit status: 0 a server would start, with --dry-run after the repair; 1 no intact \
            snapshot is left; 2 wrong usage, the server is running or has peers, or a file could \
            not be read or written.
            """)

    @Argument(help: "The server's zoo.cfg, or its dataDir.", completion: .file())
    var server: String

    @Option(help: .logDirectory, completion: .directory)
    var logDir: String?

    @Flag(help: "Print what would be discarded, and change nothing.")
    var dryRun = false

    @Flag(help: "Print one JSON object per line.")
    var json = false

    private struct Result {
        let salvage: LogSalvage
        let cause: StorageError
        let last: Zxid
        let epoch: Int64
        let undo: String
    }

    func run() throws {
        let output = Output()
        do throws(StorageError) {
            let result = try repair(output)
            if json { output.json(json(of: result)) } else { report(result, output) }
        } catch {
            output.flush()
            throw ToolExit.because(error)
        }
        try output.finish()
    }

    /// Repairs the data, unless this is a dry run. Returns nil if a server would start without a
    /// repair.
    private func repair(_ output: Output) throws(StorageError) -> Result? {
        let progress = Progress()
        defer { progress.finish() }
        var directories = try ServerDirectories(server, logDir: logDir)

        // A lost log is proof of a standalone server's data, and may have taken its directory with it.
        let loss = try lostLog(directories)
        if loss == nil {
            try directories.requireLog()
            try requireStandalone(directories)
        } else if FileKind(directories.logDir) == .absent {
            directories = try ServerDirectories(server, logDir: directories.dataDir)
        }

        let aside = try SetAside(directories, at: Timestamp(milliseconds: Clock.wallMilliseconds))
        let files = try Place.open(try directories.snapshots(), progress)
        let logs = try Place.open(try directories.logs(), progress)
        guard let cause = try damage(directories, files, logs) ?? loss else { return nil }
        guard aside.moves.first?.from == files.directory else {
            throw StorageError(.missing, "\(cause.finding); restore a backup")
        }
        var salvage = LogSalvage()
        let printer = LogPrinter(output: output, isJSON: json, withData: false)
        var tree = try salvage.recover(snapshots: files, logs: logs, settings: .tools) {
            printer.print($0)
        }
        let last = tree.lastProcessedZxid
        let target = RestoredDirectory(replacing: files.directory)
        let epoch = try target.chooseEpoch(named: nil, files, logs)
        tree.beginEpoch(epoch)
        if !dryRun { try target.write(tree, epoch: epoch, inPlaceOf: files, aside) }
        return Result(salvage: salvage, cause: cause, last: last, epoch: epoch, undo: aside.undo)
    }

    /// The server's complaint about its newest log; nil if that exists.
    private func lostLog(_ directories: ServerDirectories) throws(StorageError) -> StorageError? {
        if !directories.isLogDirStated { try directories.requireLog() }
        return try damage(foundBy: directories.requireNewestLog)
    }

    /// Why a server would not start; nil if it would.
    private func damage(
        _ directories: ServerDirectories, _ files: borrowing ServerFiles,
        _ logs: borrowing ServerFiles
    ) throws(StorageError) -> StorageError? {
        try directories.configuration?.checkForBackup()
        var start = StartupDryRun(directories.configuration)
        return try damage { () throws(StorageError) in _ = try start.run(files, logs) }
    }

    private func damage(foundBy check: () throws(StorageError) -> Void) throws(StorageError)
        -> StorageError?
    {
        do throws(StorageError) {
            try check()
            return nil
        } catch {
            guard error.isDamage else { throw error }
            return error
        }
    }

    /// Throws for a member of an ensemble: after truncating its log, it would vote without
    /// transactions that it has acknowledged.
    private func requireStandalone(_ directories: ServerDirectories) throws(StorageError) {
        let files = try PosixFiles(reading: try directories.snapshots())
        guard let configuration = directories.configuration else {
            guard try DirectoryKind(of: files).hasEpochs else { return }
            throw StorageError(
                .failed,
                "\(server) may belong to a member of an ensemble; pass the server's zoo.cfg instead"
            )
        }
        let stored = configuration.ensemble == nil ? nil : try StoredMembership.load(from: files)
        guard
            [configuration.ensemble, stored?.latest].contains(where: { $0?.members.count ?? 0 > 1 })
        else { return }
        throw StorageError(
            .failed,
            "this server is a member of an ensemble, and must not truncate its log; start it, and it "
                + "repairs itself from the leader. If no other member has the data, restore all of them, "
                + "or run aviary data recover-quorum --salvage"
        )
    }

    // MARK: Output

    private func report(_ result: Result?, _ output: Output) {
        guard let result else {
            return output.line(output.good("nothing to repair: a server would start on \(server)"))
        }
        let verb = dryRun ? "would keep" : "keeps"
        output.line(output.good("the repair \(verb) everything up to \(result.last)"))
        output.line("  cause      \(result.cause.finding)")
        for corruption in result.salvage.corruptions {
            output.line("  corrupt    \(corruption.file) at offset \(corruption.offset)")
        }
        let count = result.salvage.discardedCount
        output.line(
            "  discards   all sessions, and any unreadable transaction after \(result.last)"
                + (count > 0
                    ? ", and \(Words.count(count, "intact transaction")) listed above" : ""))
        output.line("  epoch      \(result.epoch), a new one")
        if !dryRun { output.line("  undo       \(result.undo)") }
    }

    private func json(of result: Result?) -> JSONObject {
        guard let result else { return ["needed": false, "repaired": false] }
        return [
            "needed": true, "repaired": !dryRun, "lastZxid": "\(result.last)",
            "discarded": result.salvage.discardedCount, "corruptions": result.salvage.corruptions,
            "epoch": result.epoch, "undo": result.undo,
        ]
    }
}
