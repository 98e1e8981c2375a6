import ArgumentParser
import AviaryCommandLine
import AviaryLaunch
import AviaryShell
import AviarySystem
import AviaryTools

@main
struct Aviary: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "aviary",
        abstract: "A ZooKeeper server, written in Swift.",
        discussion: """
            Aviary is a coordination service for locks, leader election, service discovery and \
            configuration. It speaks the protocol of \
            Apache ZooKeeper \(AviaryVersion.compatible), so ZooKeeper's clients work with it \
            unchanged, and it reads ZooKeeper's zoo.cfg. It serves alone or in an ensemble, also one \
            with Apache's servers in it.

            Examples:
              aviary server
                  Serve 127.0.0.1:2181, keeping data in ./aviary-data.
              aviary server /etc/zookeeper/conf/zoo.cfg
                  Serve as the file says.
              aviary init orders --servers zk1.example,zk2.example,zk3.example --clients app
                  Make an encrypted ensemble: certificates, a zoo.cfg for each server, and clients.
              aviary migrate
                  Say what a move from the Apache server on this machine would change.
              aviary config check zoo.cfg
                  Check the file without starting a server.
              aviary server zoo.cfg --log-level debug
                  Serve, and log each connection.
              aviary shell -server 127.0.0.1:2181
                  Read and change nodes. ZooKeeper's own zkCli.sh works too.
              aviary tree /app --follow
                  Open and close its nodes, and see them change.
              aviary lock /locks/nightly -- ./report
                  Run a command on one machine at a time.
              aviary status zk1 zk2 zk3
                  Say who serves and who leads; a health check for containers.
              aviary doctor zk1:2181,zk2:2181,zk3:2181
                  Say what is wrong with an ensemble, Apache's too, and what to do.
              aviary backup aviary-data /backup/today
                  Copy a server's state, also while it runs.
              aviary bench zk1:2181,zk2:2181,zk3:2181 --workload set
                  Measure how many writes any ZooKeeper ensemble takes.

            docs/data-directory.md#tools describes the commands for a server's files.
            """,
        version: Program.version,
        groupedSubcommands: [
            CommandGroup(
                name: "Server",
                subcommands: [
                    ServerCommand.self, ConfigCommand.self, MigrateCommand.self,
                    ContainerCommand.self,
                ]),
            ToolCommands.setup, ShellCommands.nodes, ToolCommands.coordination,
            ToolCommands.operations, ToolCommands.data,
            CommandGroup(name: "Development", subcommands: [SimulateCommand.self]),
        ])

    static func main() async {
        await Program.run(Self.self) { message in
            let suggestion = unknownCommand(
                in: CommandLine.arguments.dropFirst(), below: configuration)
            return ArgumentPasswords.hidden(in: suggestion ?? message)
        }
    }

    /// The message for a mistyped command; nil if the mistake is elsewhere, or nothing is similar.
    private static func unknownCommand(
        in arguments: ArraySlice<String>, below parent: CommandConfiguration,
        named prefix: String = "aviary"
    ) -> String? {
        guard let word = arguments.first, !word.hasPrefix("-") else { return nil }
        if let command = parent.subcommands.first(where: { $0._commandName == word }) {
            return unknownCommand(
                in: arguments.dropFirst(), below: command.configuration, named: "\(prefix) \(word)")
        }
        if parent.subcommands.isEmpty { return nil }
        // Maps each word to the command line that it stands for. Among equally close words, the
        // first wins.
        var meanings = parent.subcommands.map { (word: $0._commandName, line: $0._commandName) }
        if prefix == "aviary" {
            meanings += [("version", "--version"), ("start", "server")]
            meanings += ShellCommands.shellCommandNames.map { ($0, "shell \($0)") }
        }
        for group in parent.subcommands {
            meanings += group.configuration.subcommands.map {
                ($0._commandName, "\(group._commandName) \($0._commandName)")
            }
        }
        let closest = Spelling.closest(to: word, in: meanings.map(\.word))
        return meanings.first { $0.word == closest }.map {
            "Error: Unknown command '\(word)'. Did you mean '\(prefix) \($0.line)'?\n"
                + "  See '\(prefix) --help' for more information."
        }
    }
}
