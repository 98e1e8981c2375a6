import ArgumentParser
import AviaryCommandLine
import AviaryDoctor
import AviarySystem
import AviaryWire
import Zab

/// Shows and changes an ensemble's membership. It also works with Apache's servers.
package struct EnsembleCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "ensemble",
        abstract: "Show an ensemble's members, and add, remove, promote, demote or replace them.",
        discussion: """
            Works with Aviary and Apache servers that have reconfigEnabled=true, while clients \
            stay connected. One address is enough; the other members are found from it.

            Each command checks and prints its plan, and refuses one that would lose quorum; \
            --dry-run stops there. If a step fails, the earlier ones are rolled back. An \
            interrupted command finishes when it is run again, and a finished one changes nothing.

            A new server is refused if its acl.inherit, enforceQuota or session secret differs from \
            the members'.

            Only an administrator may change members, with any login. Unlike --auth, a password in \
            AVIARY_AUTH is hidden from other users of the machine.

            Examples:
              aviary ensemble status --server zk1:2181
              aviary ensemble add --auth digest:super:secret "4=zk4:2888:3888;2181"
              aviary ensemble replace 2 5=zk5:2888:3888 --server zk1:2281 --ca ca.pem --cert admin.pem
              aviary ensemble apply 1=zk1:2888:3888 3=zk3:2888:3888 5=zk5:2888:3888 --dry-run

            Exit status: 0 success; 1 refused or rolled back, and the members are unchanged; \
            2 wrong usage, or the servers failed.
            """,
        subcommands: [
            EnsembleStatusCommand.self, EnsembleAddCommand.self, EnsembleRemoveCommand.self,
            EnsemblePromoteCommand.self, EnsembleDemoteCommand.self, EnsembleReplaceCommand.self,
            EnsembleTransferCommand.self, EnsembleApplyCommand.self,
        ], defaultSubcommand: EnsembleStatusCommand.self)
}

struct EnsembleStatusCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "Show the role and state of each member.",
        discussion: """
            With --json it prints one object: version, voters, mayFail, split, and members with id, \
            role, state (in-sync, other-leader, log-not-writable, looking, down, unknown), mode, zxid, \
            peers, clients, voter, line (as apply takes it), clientAddress and secureClientAddress (null if not listed), \
            waiting if a member says why it has no leader, and assumedAddress if its port was guessed \
            and the server there is unproven. \
            mayFail counts only voters that are known to be in sync with the same leader.

            Exit status: 0 the members were listed; 1 there is more than one leader (split); 2 wrong \
            usage, or no named server serves. Without a quorum, the members may still be listed.
            """)

    @OptionGroup var connection: AuthenticatedServers

    @Flag(help: "Print one JSON object.")
    var json = false

    @Argument(help: ArgumentHelp("The servers, instead of --server.", valueName: "server"))
    var servers: [String] = []

    /// This is the default subcommand, so a mistyped `remove` would otherwise pass for a server.
    func validate() throws {
        if let word = servers.first, !CommandLine.arguments.contains("status") {
            throw ValidationError("Unexpected argument '\(word)'")
        }
    }

    func run() async throws {
        let client = try EnsembleClient(connection, arguments: servers)
        var view = try await self.view(client)
        if view.split != nil {
            try await Task.sleep(for: ServerProbe.confirmationDelay)
            view = try await self.view(client)
        }
        try print(view)
        if view.split != nil { throw ToolExit.found }
    }

    private func print(_ view: EnsembleView) throws {
        let output = Output()
        if json {
            output.json(view.json)
        } else {
            view.print(to: output)
        }
        try output.finish()
    }

    private func view(_ client: EnsembleClient) async throws -> EnsembleView {
        let survey = await EnsembleSurvey(client.probe).addingWaitReasons(client.probe)
        if survey.named.contains(where: { $0.now.mode != nil }), let view = survey.view {
            return view
        }
        do {
            // Fall back to a session, which, unlike the survey, waits for servers that are starting
            // or electing a leader.
            return await client.viewWithWaitReasons(of: try await client.read().members)
        } catch {
            if let view = survey.view { try print(view) }
            for server in survey.servers.map(\.facts) where server.now.isWithoutQuorum {
                guard let problem = server.reasonNotServing else { continue }
                let reason = server.now.waiting.map { ": \($0)" } ?? ""
                writeToStandardError("aviary: \(server.name) \(problem)\(reason)\n")
            }
            throw ToolExit.unusable((error as? EnsembleRefusal)?.reason ?? "\(error)")
        }
    }
}

/// Options of all commands that change members.
struct EnsembleChangeOptions: ParsableArguments {
    /// The end of each command's help.
    static let resultsHelp = """
        With --json there is one object per line. The first has plan (the steps, as text), \
        notes, and changed (whether a run that exits with 0 has changed the members). Each \
        completed step adds an object with done (the step's number, from 1).

        Exit status: 0 success; 1 refused or rolled back, and the members are unchanged; 2 \
        wrong usage, or the servers failed.
        """

    @OptionGroup var connection: AuthenticatedServers

    @Flag(help: "Check and print the plan, and change nothing.")
    var dryRun = false

    @Flag(help: "Print one JSON object per line.")
    var json = false

    @Option(
        help: ArgumentHelp("The limit for a server to catch up.", valueName: "duration"))
    var timeout = SecondsArgument(3600)

    func run(_ change: EnsembleChange) async throws {
        let client = try EnsembleClient(connection)
        do {
            do {
                try await carryOut(EnsembleRun(change, client))
            } catch is HandOver.Unsupported {
                writeToStandardError("aviary: the leader did not hand over on request\n")
                try await carryOut(EnsembleRun(change, client, triesHandOver: false))
            }
        } catch let refusal as EnsembleRefusal {
            throw ToolExit.found(refusal.reason)
        } catch let exit as ExitCode {
            throw exit
        } catch {
            throw ToolExit.unusable("\(error)")
        }
    }

    private func carryOut(_ run: EnsembleRun) async throws {
        try run.announce(asJSON: json, isDryRun: dryRun)
        if !dryRun { try await run.carryOut(catchUpLimit: timeout.duration, asJSON: json) }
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
            "The new server's line, as in its zoo.cfg. The client port is optional.",
            valueName: "N=host:2888:3888;2181"))
    var line: String

    func parse() throws -> EnsembleConfiguration.Member {
        try EnsembleConfiguration.Member(line: line)
    }
}

struct EnsembleRemoveCommand: EnsembleMemberCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Remove a member; stop its server afterwards.",
        discussion: EnsembleChangeOptions.resultsHelp)
    static let change: @Sendable (ServerID) -> EnsembleChange = EnsembleChange.remove

    @OptionGroup var options: EnsembleChangeOptions
    @OptionGroup var member: MemberNumber
}

struct EnsemblePromoteCommand: EnsembleMemberCommand {
    static let configuration = CommandConfiguration(
        commandName: "promote", abstract: "Make an observer a voter.",
        discussion: EnsembleChangeOptions.resultsHelp)
    static let change: @Sendable (ServerID) -> EnsembleChange = EnsembleChange.promote

    @OptionGroup var options: EnsembleChangeOptions
    @OptionGroup var member: MemberNumber
}

struct EnsembleDemoteCommand: EnsembleMemberCommand {
    static let configuration = CommandConfiguration(
        commandName: "demote", abstract: "Make a voter an observer.",
        discussion: EnsembleChangeOptions.resultsHelp)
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

            \(EnsembleChangeOptions.resultsHelp)
            """)

    @OptionGroup var options: EnsembleChangeOptions

    @Flag(
        help:
            "Keep it an observer, which serves clients and never votes, as :observer in its line does."
    )
    var observer = false

    @OptionGroup var member: NewMember

    func run() async throws {
        let new = try member.parse()
        try await options.run(.add(new, isObserver: observer || new.isObserver))
    }
}

struct EnsembleReplaceCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "replace", abstract: "Replace a member with a new server.",
        discussion: """
            The new server joins as an observer. When it has caught up, a single change removes \
            the old member and makes the new one a voter. The old member need not run.

            \(EnsembleChangeOptions.resultsHelp)
            """)

    @OptionGroup var options: EnsembleChangeOptions
    @Argument(help: "The number of the member to remove.") var old: Int64
    @OptionGroup var member: NewMember

    func run() async throws {
        let new = try member.parse()
        guard !new.isObserver else {
            throw ValidationError(
                "replace makes the new server a voter; for an observer, use add and remove.")
        }
        try await options.run(.replace(ServerID(old), with: new))
    }
}

struct EnsembleTransferCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "transfer",
        abstract: "Make another member the leader, for example before maintenance.",
        discussion: """
            Aviary's leader steps down and stays a voter; that needs no reconfigEnabled. A leader of \
            Apache is demoted instead, and promoted again at once. If the command is interrupted in \
            between, run it again.

            To name the new leader, all voters must be Aviary servers. \
            The command first waits, up to --timeout, until that voter keeps up with the leader. If \
            it does not, the leader stays as it is.

            If the leader does not step down on request, the command may print a second plan.

            A transfer suspends leaderPriority for an hour, or until a voter with the highest priority \
            leads. The automatic handovers for leaderPriority also pause after two of them have failed \
            or were short-lived: further attempts wait for 3, 9, 27 and then 60 minutes.

            \(EnsembleChangeOptions.resultsHelp)
            """)

    @OptionGroup var options: EnsembleChangeOptions

    @Argument(help: "The number of the voter that is to lead. By default the others elect one.")
    var successor: Int64?

    func run() async throws { try await options.run(.transfer(to: successor.map { ServerID($0) })) }
}

struct EnsembleApplyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "apply", abstract: "Bring the ensemble to exactly the listed members.",
        discussion: """
            Adds, promotes, demotes and removes members in an order that keeps a quorum, and does \
            nothing if the list is already in effect. Start new servers first. End a line with \
            :observer for an observer.

            \(EnsembleChangeOptions.resultsHelp)
            """)

    @OptionGroup var options: EnsembleChangeOptions

    @Argument(help: ArgumentHelp("The line of every member.", valueName: "N=host:2888:3888"))
    var lines: [String]

    func run() async throws {
        try await options.run(.apply(lines.map(EnsembleConfiguration.Member.init(line:))))
    }
}
