import ArgumentParser
import AviaryBulkTools
import AviaryClient
import AviaryCommandLine
import AviaryStorage
import AviarySystem
import AviaryText

struct ChartBackupCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup", abstract: "Add a backup to a directory, and delete the oldest.",
        discussion: """
            Runs `aviary backup` over the network, with AVIARY_SERVER, AVIARY_CA and AVIARY_CERT. The \
            backup is named after the time, as in backup-20261121T044612Z. Older ones are deleted only \
            after it is verified.

            Exit status: 0 the backup is verified, and the oldest are deleted; 1 no session could \
            be opened within 30 seconds, the data is corrupt or incomplete, or the member was not \
            in sync; 2 wrong usage, no server sent a snapshot, or a file could not be read, \
            written or deleted.
            """)

    @Option(help: "How many backups to keep.")
    var keep = 7

    @Argument(help: "The directory of this ensemble's backups.", completion: .directory)
    var directory: String

    func validate() throws {
        if keep < 1 { throw ValidationError("--keep must be at least 1.") }
    }

    func run() async throws {
        // A network policy may admit this pod late. The Job's retries cannot help, since each is a
        // new pod.
        let servers = try AuthenticatedServers.parse([]).options()
        try await JobAttempts.run(for: JobAttempts.restartLimit) { _ in
            try await servers.withSession { _ in }
        }

        let name = "backup-\(Timestamp(milliseconds: Clock.wallMilliseconds).forFileNames)"
        try await BulkCommands.backUp(["\(directory)/\(name)"])

        let others = (Files.names(in: directory) ?? []).filter { $0 != name }
        let complete = others.filter { $0.wholeMatch(of: /backup-\d{8}T\d{6}Z/) != nil }
        let interrupted = others.filter {
            $0.wholeMatch(of: /backup-\d{8}T\d{6}Z\.unfinished-\d+/) != nil
        }
        do throws(StorageError) {
            for old in complete.dropLast(keep - 1) + interrupted {
                try BackupFolder.removeBackup("\(directory)/\(old)")
            }
        } catch {
            throw ToolExit.because(error)
        }
    }
}
