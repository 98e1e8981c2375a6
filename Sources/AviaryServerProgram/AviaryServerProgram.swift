import ArgumentParser
import AviaryLaunch

/// `aviary server` as a program of its own, which builds without the shell and the tools.
@main
struct AviaryServerProgram: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "aviary-server",
        abstract: ServerCommand.configuration.abstract,
        discussion: ServerCommand.configuration.discussion + """


            This program is the same as `aviary server`. The other commands are in `aviary`, \
            which Scripts/build builds.
            """,
        version: Program.version)

    @OptionGroup var server: ServerCommand

    static func main() async { await Program.run(Self.self) }

    func run() async throws { try await server.run(agent: nil) }
}
