import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviaryWire
import Zab

/// Shows and changes who the members of an ensemble are, of Apache's servers as well.
package struct EnsembleCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "ensemble",
        abstract: "Show an ensemble's members, and add, remove, promote, demote or replace them.",
        discussion: """
            Works with Aviary and Apache servers that have reconfigEnabled=true, while clients \
            stay connected. Each command first prints its steps and how many servers may fail \
            afterwards, and refuses a change that would leave no quorum; --dry-run stops there. \
            docs/ensemble.md has an example.

            Only the administrator may change members. Pass the credentials with --auth, or in \
            AVIARY_AUTH, which other users of the machine cannot see.

            Examples:
              aviary ensemble status -server zk1:2181
              aviary ensemble add --auth digest:super:secret "4=zk4:2888:3888;2181"
              aviary ensemble replace 2 "5=zk5:2888:3888;2181" --dry-run

            Exit status: 0 success; 1 refused, and nothing was changed; 2 wrong usage, or the \
            servers failed.
            """,
        subcommands: [
            EnsembleStatusCommand.self, EnsembleAddCommand.self, EnsembleRemoveCommand.self,
            EnsemblePromoteCommand.self, EnsembleDemoteCommand.self, EnsembleReplaceCommand.self,
            EnsembleTransferCommand.self,
        ], defaultSubcommand: EnsembleStatusCommand.self)
}

struct EnsembleStatusCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "Show the role and state of each member.",
        discussion: """
            With --json it prints one object: version, voters, mayFail, and members with id, role, \
            mode, zxid, peers and clients.
            """)

    @OptionGroup var servers: ServerOptions

    @Flag(help: "Print one JSON object.")
    var json = false

    func run() async throws {
        let view: EnsembleView
        do {
            view = try await servers.withSession { zk in try await EnsembleView(zk, servers) }
        } catch {
            throw ToolExit.unusable("\(error)")
        }
        let output = Output()
        if json {
            output.json { view.write(to: &$0) }
        } else {
            view.print(to: output)
        }
        try output.finish()
    }
}

/// Options of all commands that change members.
struct EnsembleChangeOptions: ParsableArguments {
    @OptionGroup var asker: AuthenticatedServers

    @Flag(help: "Print the steps, and change nothing.")
    var dryRun = false

    @Flag(help: "Print JSON objects, one per line: the plan, and each completed step.")
    var json = false

    @Option(
        help: ArgumentHelp("The limit for a server to catch up.", valueName: "seconds"))
    var timeout = SecondsArgument(3600)

    func run(_ change: EnsembleChange) async throws {
        let options = try asker.options()
        let (isDryRun, isJSON, limit) = (dryRun, json, timeout)
        do {
            try await options.withSession { zk in
                let view = try await EnsembleView(zk, options)
                let plan = try EnsemblePlan(change, view)
                if let newcomer = change.newcomer {
                    try await EnsembleView.waitUntilListening(newcomer)
                }
                let run = EnsembleRun(zk: zk, plan: plan, isJSON: isJSON, limit: limit)
                try run.announce()
                if !isDryRun { try await run.carryOut() }
            }
        } catch let refusal as EnsembleRefusal {
            throw ToolExit.found(refusal.reason)
        } catch let exit as ExitCode {
            throw exit
        } catch {
            throw ToolExit.unusable("\(error)")
        }
    }
}

/// A command that changes one member, named by its number.
protocol EnsembleMemberCommand: AsyncParsableCommand {
    var options: EnsembleChangeOptions { get }
    var member: MemberNumber { get }
    static var change: @Sendable (ServerID) -> EnsembleChange { get }
}

extension EnsembleMemberCommand {
    func run() async throws { try await options.run(Self.change(ServerID(member.id))) }
}

struct MemberNumber: ParsableArguments {
    @Argument(help: "The member's number.") var id: Int64
}

struct NewMember: ParsableArguments {
    @Argument(
        help: ArgumentHelp(
            "The new server's line, with its client port.", valueName: "N=host:2888:3888;2181"))
    var line: String

    func parse() throws -> EnsembleConfiguration.Member {
        try EnsembleConfiguration.Member(line: line)
    }
}

struct EnsembleRemoveCommand: EnsembleMemberCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Remove a member; stop its server afterwards.")
    static let change: @Sendable (ServerID) -> EnsembleChange = EnsembleChange.remove

    @OptionGroup var options: EnsembleChangeOptions
    @OptionGroup var member: MemberNumber
}

struct EnsemblePromoteCommand: EnsembleMemberCommand {
    static let configuration = CommandConfiguration(
        commandName: "promote", abstract: "Make an observer a voter.")
    static let change: @Sendable (ServerID) -> EnsembleChange = EnsembleChange.promote

    @OptionGroup var options: EnsembleChangeOptions
    @OptionGroup var member: MemberNumber
}

struct EnsembleDemoteCommand: EnsembleMemberCommand {
    static let configuration = CommandConfiguration(
        commandName: "demote", abstract: "Make a voter an observer.")
    static let change: @Sendable (ServerID) -> EnsembleChange = EnsembleChange.demote

    @OptionGroup var options: EnsembleChangeOptions
    @OptionGroup var member: MemberNumber
}

struct EnsembleAddCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add", abstract: "Add a running server, as an observer first.",
        discussion: """
            Start the new server first, with its own line and those of some members in its \
            zoo.cfg. It joins as an observer, which does not slow the ensemble down, and becomes a \
            voter when it has caught up.
            """)

    @OptionGroup var options: EnsembleChangeOptions

    @Flag(help: "Keep it an observer, which serves clients and never votes.")
    var observer = false

    @OptionGroup var member: NewMember

    func run() async throws {
        try await options.run(.add(member.parse(), isObserver: observer))
    }
}

struct EnsembleReplaceCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "replace", abstract: "Replace a member with a new server.",
        discussion: """
            The new server joins as an observer. When it has caught up, a single change removes \
            the old member and makes the new one a voter. The old member need not run.
            """)

    @OptionGroup var options: EnsembleChangeOptions
    @Argument(help: "The number of the member to remove.") var old: Int64
    @OptionGroup var member: NewMember

    func run() async throws {
        try await options.run(.replace(ServerID(old), with: member.parse()))
    }
}

struct EnsembleTransferCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "transfer",
        abstract: "Make another member the leader, for example before maintenance.",
        discussion: "The old leader is an observer for a moment, and then a voter again.")

    @OptionGroup var options: EnsembleChangeOptions

    func run() async throws { try await options.run(.transfer) }
}
