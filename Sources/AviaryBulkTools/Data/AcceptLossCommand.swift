import ArgumentParser
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryWire
import Zab

struct AcceptLossCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "accept-loss",
        abstract: "Let a waiting ensemble continue without absent voters, and keep its members.",
        discussion: """
            Use this if a majority of the voters runs, but waits because some have lost their data, \
            and the absent voters cannot return with theirs. Acknowledged writes that only those \
            servers had are lost.

            Stop one voter that still has its data, run the command on it, and start it again. The \
            next election does not wait for the servers in --lost, and the best log of the running \
            voters wins. The permission ends as soon as this member has a leader. The command \
            refuses if one of those servers accepts a connection.

            With --json there is one object: changed, lost, voters, lastZxid, undo.

            Examples:
              aviary data accept-loss /etc/aviary/zoo.cfg --lost 3 --dry-run
              aviary data accept-loss /etc/aviary/zoo.cfg --lost 3

            Exit status: 0 the loss is accepted, with --dry-run would be; 1 this member has no intact \
            data; 2 wrong usage, the other voters are not a quorum, this or a lost server is running, \
            or a file could not be read or written.
            """)

    @Argument(
        help: "The zoo.cfg of a stopped voter with data.", completion: .file(extensions: ["cfg"]))
    var zooCfg: String

    @Option(
        help: ArgumentHelp("The ids of the voters that the ensemble waits for.", valueName: "id,…"))
    var lost: [String]

    @Flag(help: "Check and print what would change, and change nothing.")
    var dryRun = false

    @Flag(help: "Print one JSON object.")
    var json = false

    func run() async throws {
        let output = Output()
        do throws(StorageError) {
            let directories = try ServerDirectories(zooCfg, logDir: nil)
            guard let configuration = directories.configuration, configuration.ensemble != nil
            else {
                throw StorageError(.failed, "\(zooCfg) is not the zoo.cfg of an ensemble's member")
            }
            let directory = try directories.snapshots()
            let lock = try lockStoppedMember(directory)
            let startup = try intactMember(in: directories)
            let members = try lostMembers(of: startup.membership, seenBy: configuration.core.server)
            let running = await RunningMembers.among(members)
            guard running.isEmpty else {
                throw StorageError(
                    .inUse, "\(running.joined(separator: ", ")); nothing was changed")
            }
            let path = "\(directory)/\(ServerListFile.lostVoters.name)"
            if !dryRun {
                var files = try PosixFiles(directory: directory)
                try ServerListFile.lostVoters.valid(in: startup.recovered.currentEpoch).save(
                    members.map(\.id), in: &files)
                try Owner(of: directory).take([path])
            }
            _ = consume lock
            report(members.map(\.id), startup, file: path, output)
        } catch {
            throw ToolExit.because(error)
        }
        try output.finish()
    }

    private func lockStoppedMember(_ directory: String) throws(StorageError) -> DirectoryLock {
        do throws(StorageError) {
            return try DirectoryLock(PosixFiles(reading: directory))
        } catch {
            throw error.code == .inUse
                ? StorageError(.inUse, "a server is using \(directory); stop it first") : error
        }
    }

    private func intactMember(in directories: ServerDirectories) throws(StorageError)
        -> MemberStartup
    {
        let advice =
            "run this on a voter with intact data, or see aviary data recover-quorum --help"
        let files = ServerFiles(try PosixFiles(reading: directories.snapshots()))
        let logs = ServerFiles(try PosixFiles(reading: directories.logs()))
        var start = StartupDryRun(directories.configuration)
        do throws(StorageError) {
            _ = try start.run(files, logs)
        } catch {
            throw error.isDamage ? StorageError(error.code, "\(error.finding); \(advice)") : error
        }
        guard let member = start.member, !member.recovered.condition.isRecovering else {
            throw StorageError(.missing, "this member is empty or still recovering; \(advice)")
        }
        return member
    }

    /// The members in `--lost`, if the other voters can elect a leader without them.
    private func lostMembers(of membership: StoredMembership, seenBy server: ServerID)
        throws(StorageError) -> [EnsembleConfiguration.Member]
    {
        let verifier = Membership(
            of: server, in: membership.committed, proposed: membership.proposed
        ).verifier
        guard verifier.voters.contains(server) else {
            throw StorageError(.failed, "server \(server) is not a voter; run this on one")
        }
        let others = verifier.voters.filter { $0 != server }
        let words = Set(lost.joined(separator: ",").split { $0 == "," || $0 == " " })
        let ids = others.filter { words.contains($0.description[...]) }
        guard !ids.isEmpty, ids.count == words.count else {
            throw StorageError(
                .failed, "--lost takes ids from among the other voters: \(others.listed)")
        }
        guard verifier.isQuorum(verifier.voters.filter { !ids.contains($0) }) else {
            throw StorageError(
                .failed,
                "the remaining voters are not a quorum; start lost servers with empty disks, or see aviary data recover-quorum --help"
            )
        }
        return ids.compactMap { membership.committed.member($0) ?? membership.latest.member($0) }
    }

    private func report(_ ids: [ServerID], _ startup: MemberStartup, file: String, _ output: Output)
    {
        let (voters, last) = (startup.membership.committed.voters, startup.recovered.lastZxid)
        let undo = "delete \(file) before the start"
        if json {
            return output.json([
                "changed": !dryRun, "lost": ids, "voters": voters, "lastZxid": "\(last)",
                "undo": undo,
            ])
        }
        output.line(
            output.good("the next election \(dryRun ? "would" : "will") not wait for \(ids.listed)")
        )
        output.line("  last zxid  \(last); later writes are lost unless a running voter has them")
        output.line("  voters     \(voters.listed), as before")
        if dryRun { return }
        output.line("  next       start this server")
        output.line("  undo       \(undo)")
    }
}
