import ArgumentParser
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire
import Zab

struct DataCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "data",
        abstract: "Verify, repair or recover a server's data.",
        subcommands: [
            VerifyDataCommand.self, SetAsideCommand.self, RepairCommand.self,
            RestoreSubtreeCommand.self, AcceptLossCommand.self, RecoverQuorumCommand.self,
        ])
}

struct VerifyDataCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify",
        abstract: "Say whether a server would start on a data directory, and with what.",
        discussion: """
            Recovers the directory in memory with the code that a server starts with, and changes \
            nothing: a repair that a start would make, such as truncating a torn log, is only \
            reported. A server may be running; then the last log may look torn for a moment. Of a backup, \
            it reads all files, and lists the times that they can restore. A directory must have \
            data; a zoo.cfg may be that of a new server.

            With --json there is one object: starts, directory, and either snapshot, logs (name, \
            transactions), lastZxid, nodes, ephemerals, containers, ttls, dataBytes, sessions, \
            digest, repairs, notes, a member's members, a backup's inSync and lastTime, or message, file, offset. \
            A backup also has restorable (directory, from, to) and damage, and its starts says whether it can be restored.

            Examples:
              aviary data verify /var/lib/aviary
              aviary data verify /etc/zookeeper/conf/zoo.cfg
              aviary data verify /var/lib/aviary --log-dir /var/log/aviary --json

            Exit status: 0 a server would start, or the backup can be restored; 1 it would not, or needs a repair from its peers, \
            or a backup has damaged files, or there is no data; \
            2 wrong usage, the transaction log was not found, or the files cannot be read.
            """)

    @Argument(help: "The dataDir, or the zoo.cfg that names it.", completion: .file())
    var dataDir: String

    @Option(help: .logDirectory, completion: .directory)
    var logDir: String?

    @Flag(help: "Exit with 1 if there is no data, even if a zoo.cfg is named.")
    var requireData = false

    @Flag(help: "Print one JSON object.")
    var json = false

    func run() throws {
        let output = Output()
        let progress = Progress()
        defer { progress.finish() }
        var ranges: BackupRanges?
        do throws(StorageError) {
            let directories = try ServerDirectories(dataDir, logDir: logDir)
            try directories.configuration?.checkForBackup()
            let files = try Place.open(try directories.snapshots(), progress)
            let logs = try Place.open(try directories.logs(), progress)
            ranges = try BackupRanges(directories, progress)
            var start = StartupDryRun(directories.configuration)
            let tree = try dryRunStartup(&start, files, logs)
            try directories.requireLog()
            try directories.requireNewestLog()
            if requireData || directories.configuration == nil, start.recovery.replayed == 0 {
                try StartupDryRun.requireData(files, logs)
            }
            let epoch = try EpochFiles.epoch(EpochFiles.current, in: files)
            progress.finish()
            let notes =
                try notes(on: start.member, files) + notes(start.member == nil ? epoch : nil, tree)
            let freshness = try BackupFreshness(
                last: tree.lastProcessedZxid, snapshots: files, logs: logs)
            freshness?.warn()
            let isBackup = try DirectoryKind(of: files, logs: logs) == .backup
            let verdict =
                isBackup
                ? "\(dataDir) is a backup that can be restored"
                : "a server would start on \(dataDir)"
            report(verdict, start, tree.snapshot, freshness, ranges, notes: notes, output)
        } catch {
            progress.finish()
            if error.code == .failed || error.code == .inUse || !json {
                if !json { ranges?.print(to: output) }
                output.flush()
                throw ToolExit.because(error)
            }
            let refusal: JSONObject = [
                "starts": false, "directory": dataDir, "message": error.message,
                "file": error.file, "offset": error.offset,
            ]
            output.json(refusal.adding(ranges?.json))
            try output.finish()
            throw ToolExit.found
        }
        try output.finish()
        if ranges?.hasNewDamage == true {
            throw ToolExit.found(
                "the latest state is intact, but other files of the backup are damaged; check its disk"
            )
        }
    }

    private func dryRunStartup(
        _ start: inout StartupDryRun, _ files: borrowing ServerFiles, _ logs: borrowing ServerFiles
    ) throws(StorageError) -> DataTree {
        do throws(StorageError) {
            return try start.runBesideServer(files, logs)
        } catch {
            throw error.advising(for: files)
        }
    }

    private func notes(on member: MemberStartup?, _ files: borrowing ServerFiles)
        throws(StorageError) -> [String]
    {
        let isMarked = try files.contains(RecoveringFile.name)
        let isRecovering = member?.recovered.condition.isRecovering ?? isMarked
        let note =
            "as a member it is recovering, and counts towards no quorum until it has a leader's data"
        return (member?.notes.map(\.text) ?? []) + (isRecovering ? [note] : [])
    }

    /// Conditions that this server tolerates, but that may matter to another server or to the
    /// operator.
    private func notes(
        _ epoch: Int64?, _ tree: borrowing DataTree
    ) -> [String] {
        var notes: [String] = []
        let last = tree.lastProcessedZxid
        if let epoch, epoch < Int64(last.epoch) {
            notes.append(
                "currentEpoch is \(epoch) and the last transaction is of epoch \(last.epoch): a "
                    + "member of an ensemble would not start")
        }
        if TreeSummary(tree.snapshot).expiring > 0 {
            notes.append(
                "there are nodes with a time to live: the server needs extendedTypesEnabled=true")
        }
        return notes
    }

    private func report(
        _ verdict: String, _ start: StartupDryRun, _ snapshot: TreeSnapshot,
        _ freshness: BackupFreshness?,
        _ ranges: BackupRanges?,
        notes: [String], _ output: Output
    ) {
        let (recovery, members) = (start.recovery, start.member?.membership.committed.ids)
        let summary = TreeSummary(snapshot)
        let notes = recovery.notes + notes
        if json {
            let logs: [JSONObject] = recovery.logs.map {
                ["name": $0.name, "transactions": $0.count]
            }
            let fields: JSONObject = [
                "starts": true, "directory": dataDir, "logs": logs,
                "snapshot": recovery.start?.name ?? JSONObject.null, "lastZxid": "\(snapshot.zxid)",
                "repairs": recovery.repairs.map(\.order), "notes": notes, "members": members,
            ]
            output.json(fields.adding(summary.json(of: snapshot), freshness?.json(), ranges?.json))
            return
        }
        output.line(output.good(verdict))
        output.line(
            "  snapshot   \(recovery.start?.name ?? "none: it would start with an empty tree")")
        for log in recovery.logs {
            output.line("  log        \(log.name)  \(Words.count(log.count, "transaction"))")
        }
        output.line("  last zxid  \(snapshot.zxid)")
        output.line("  tree       \(TreePrinter.words(summary))")
        output.line("  sessions   \(snapshot.sessions.count)")
        output.line("  digest     0x\(String(snapshot.digest, radix: 16))")
        if let members { output.line("  members    \(members.listed)") }
        if let freshness { output.line(freshness.line) }
        ranges?.print(to: output)
        for repair in recovery.repairs { output.line("  first      \(repair.order)") }
        for note in notes { output.line("  note       \(note)") }
    }
}

extension TreeSummary {
    /// The fields that describe `tree`, of which this is the summary.
    func json(of tree: TreeSnapshot) -> JSONObject {
        [
            "nodes": nodes, "ephemerals": ephemerals, "containers": containers, "ttls": expiring,
            "dataBytes": dataBytes, "sessions": tree.sessions.count,
            "digest": "0x\(String(tree.digest, radix: 16))",
        ]
    }
}
