import ArgumentParser
import AviaryLaunch
import AviaryTools

struct ContainerCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "container",
        abstract: "The commands that the container image and the Helm chart run.",
        discussion:
            "docs/install.md lists the image's variables; docs/kubernetes.md describes the chart.",
        subcommands: [ContainerStartCommand.self] + ToolCommands.container,
        groupedSubcommands: [ToolCommands.chart])
}

struct ContainerStartCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "start",
        abstract: "Write zoo.cfg and myid from the environment, and run the server.",
        discussion: """
            Reads the ZOO_ variables of the official ZooKeeper image and of Bitnami's. An existing \
            zoo.cfg or myid is kept. A variable about security that cannot be applied ends the \
            program with status 2.

            In a pod of the Helm chart it also keeps the voters equal to the list of pods, and after \
            SIGTERM it keeps running while the ensemble needs it. SIGINT stops it without that wait.

            Exit status: 0 stopped by SIGTERM or SIGINT; 1 the server could not start, failed \
            later, or in a pod did not stop in time; 2 wrong usage, invalid variables or settings, \
            too few file descriptors, or zoo.cfg or myid could not be read or written; 14 the \
            election port could not be bound.
            """)

    @OptionGroup var setup: ContainerSetup

    @Argument(parsing: .postTerminator, help: "Options of `aviary server`, after --.")
    var serverOptions: [String] = []

    func run() async throws {
        // If an option is given twice, the last value wins.
        let arguments = try setup.prepare() + serverOptions
        try await ServerCommand.parse(arguments).run(agent: setup.agent(), isContainer: true)
    }
}
