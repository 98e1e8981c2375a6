import ArgumentParser
import AviaryLaunch
import AviarySystem

/// `aviary server` as a program of its own, which builds without the shell and the tools.
@main
struct AviaryServerProgram: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "aviary-server",
        abstract: ServerCommand.configuration.abstract,
        discussion: ServerCommand.configuration.discussion + "\n\n" + otherCommands,
        version: Program.version)

    private static let otherCommands =
        "aviary-server is only `aviary server`. The other commands are in `aviary`, which "
        + "Scripts/build builds."

    @OptionGroup var server: ServerCommand

    static func main() async {
        // Otherwise `aviary-server shell` would only be told that there is no such zoo.cfg.
        if let word = CommandLine.arguments.dropFirst().first, looksLikeCommand(word) {
            writeToStandardError(otherCommands + "\n")
        }

        await Program.run(Self.self)
    }

    func run() async throws { try await server.run(agent: nil) }

    private static func looksLikeCommand(_ word: String) -> Bool {
        let isName = word.first?.isLetter == true && word.allSatisfy { $0.isLetter || $0 == "-" }
        return isName && !Files.exists(word)
    }
}
