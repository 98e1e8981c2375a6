import ArgumentParser
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire
import Zab

struct SetAsideCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set-aside",
        abstract: "Move a server's data aside, so that it starts empty.",
        discussion: """
            Renames version-2 in the dataDir, and in the dataLogDir if there is one, after the last \
            transaction and the time, and leaves an empty one in its place. myid stays, and a \
            member keeps its list of members in the file former-members beside it. Nothing is \
            deleted: the output has the command that brings the data back.

            A member of an ensemble then takes over the data of the others. That is right for a \
            member whose data is not that of its ensemble. Do it with one \
            member at a time, and only while a majority of the others serves: what they do not have \
            is lost to the ensemble. A standalone server begins with an empty tree.

            With --json there is one object: directory, moved (false with --dry-run, or if there was \
            nothing), lastZxid, moves (from, to), undo, and members if it keeps them.

            Examples:
              aviary data set-aside /etc/aviary/zoo.cfg
              aviary data set-aside /srv/zk --log-dir /srv/zklog --dry-run

            Exit status: 0 the server would start empty; 2 wrong usage, a server uses the directory, \
            the transaction log was not found, or a directory cannot be renamed.
            """)

    @Argument(help: "The server's zoo.cfg, or its dataDir.", completion: .file())
    var dataDir: String

    @Option(help: .logDirectory, completion: .directory)
    var logDir: String?

    @Flag(help: "Print what would be moved, and change nothing.")
    var dryRun = false

    @Flag(help: "Print one JSON object.")
    var json = false

    func run() throws {
        let output = Output()
        do throws(StorageError) {
            let now = Timestamp(milliseconds: Clock.wallMilliseconds)
            let directories = try ServerDirectories(dataDir, logDir: logDir)
            let aside = try SetAside(directories, at: now)
            if !dryRun { try aside.carryOut() }
            report(aside, in: directories.dataDir, output)
            if let configuration = directories.configuration, !aside.moves.isEmpty,
                configuration.ensemble == nil
                    || (aside.members?.committed ?? configuration.ensemble)?.voters == [
                        configuration.core.server
                    ]
            {
                writeToStandardError(
                    "aviary: warning: there is no other member to copy from; unless you restore a backup or "
                        + "join an ensemble first, this server will have an EMPTY tree\n")
            }
        } catch {
            throw ToolExit.because(error)
        }
        try output.finish()
    }

    private func report(_ aside: SetAside, in dataDir: String, _ output: Output) {
        let undo = aside.undo
        if json {
            return output.json([
                "directory": self.dataDir, "moved": !dryRun && !aside.moves.isEmpty,
                "lastZxid": "\(aside.lastZxid)", "moves": aside.moves, "undo": undo,
                "members": aside.members?.committed.ids,
            ])
        }
        if aside.moves.isEmpty {
            output.line("\(dataDir) holds no data: a server would start empty there")
            return
        }
        output.line("  last zxid  \(aside.lastZxid)")
        for move in aside.moves {
            output.line("  \(dryRun ? "would move" : "moved     ") \(move.from)")
            output.line("  to         \(move.to)")
        }
        if let members = aside.members, let file = aside.formerMembers {
            output.line("  members    \(members.committed.ids.listed), kept in \(file.path)")
        }
        if dryRun { return }
        output.line("  undo       \(undo)")
        output.line(output.good("set aside the data in \(dataDir); nothing was deleted"))
    }
}
