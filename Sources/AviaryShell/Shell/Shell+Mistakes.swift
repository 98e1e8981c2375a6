import AviaryClient
import AviaryCommandLine
import AviaryText

/// Responses to typing mistakes. Scripts get zkCli.sh's output, and people get a short explanation.
extension Shell {
    func unknownCommand(_ typed: String) -> ShellError {
        let word = AddressText.hidingPassword(in: typed)
        let suggestion = Spelling.closest(to: word, in: Command.all.map(\.name))
            .map { "Did you mean '\($0)'?" }
        guard console.showsErrorsOnTerminal else {
            if form != .json { console.error(Command.list) }
            let hint = suggestion.map { "\n\($0)" } ?? ""
            return ShellError("Command not found: Command not found \(word)\(hint)", exitCode: 127)
        }
        let isAddress = word == "localhost" || word.contains { $0 == ":" || $0 == "." }
        let connect = settings.isInteractive ? "connect" : "aviary shell --server"
        let advice =
            isAddress && word == typed
            ? "To connect, use '\(connect) \(word)'." : "'help' lists the commands."
        return ShellError("Unknown command '\(word)'. \(suggestion ?? advice)", exitCode: 127)
    }

    /// The warning does not repeat the arguments, which may be part of a password.
    func warnOfIgnoredArguments(_ invocation: Invocation) {
        guard console.showsErrorsOnTerminal, let used = invocation.command.usedArguments,
            invocation.arguments.count > used
        else { return }
        let extra = Words.count(invocation.arguments.count - used, "extra argument")
        let advice = used > 0 ? " Put quotes around a value that contains spaces." : ""
        console.error("Warning: \(invocation.command.name) ignores \(extra).\(advice)")
    }
}
