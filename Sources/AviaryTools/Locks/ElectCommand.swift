import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviaryRecipes

package struct ElectCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "elect",
        abstract: "Run a command on the current leader.",
        discussion: """
            Of all instances with the same path, one runs its command. When the command ends, or \
            the machine fails, the next instance leads. Curator's LeaderLatch or kazoo's Election can \
            take part as well.

            If the lead is lost, the command and all processes that it started are ended before \
            another instance leads. In the command's environment, AVIARY_TOKEN is the term, which \
            grows from leader to leader, and AVIARY_NODE is the leader's node.

            \(HoldingRun.help)

            Examples:
              aviary elect /scheduler/leader -- ./scheduler
                  On several machines; one of them schedules.
              aviary elect /scheduler/leader --id host-7:8080 -- ./scheduler
                  With an address that others can look up.
              aviary members /scheduler/leader
                  Who leads and who waits.
            """)

    @OptionGroup var servers: AuthenticatedServers

    @Option(help: ArgumentHelp("The limit for becoming the leader.", valueName: "duration"))
    var timeout: SecondsArgument?

    @Option(help: ArgumentHelp("The id that others see.", valueName: "text"))
    var id: String?

    @Option(help: "Whose clients the leader excludes.")
    var layout = HoldingRun.Layout.both

    @Argument(help: "The path of the election, which is created if necessary.")
    var path: String

    @OptionGroup var command: JobOptions

    func validate() throws {
        try Path.validate(path)
    }

    func run() async throws {
        let (path, id, names) = (Path(path), id, layout.names)
        let timeout = timeout?.duration
        let run = HoldingRun(command: command, path: path, layout: layout) { zk, options, body in
            try await LeaderLatch(zk, at: path, id: id, names: names, options: options).run(
                timeout: timeout, body)
        }
        try await run.run(servers.options())
    }
}
