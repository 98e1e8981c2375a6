/// A shell command: its name, syntax and implementation.
struct Command: Sendable {
    typealias Run = @ShellActor @Sendable (Shell, Invocation) async throws(ShellError) -> Void

    let name: String
    /// The argument synopsis, which matches zkCli.sh's for the commands that both have.
    let usage: String
    /// A one-sentence description.
    let help: String
    let options: [CommandOption]
    let minimumArguments: Int
    /// How many arguments the command uses. As in zkCli.sh, it ignores the rest; nil if it rejects
    /// them instead.
    let usedArguments: Int?
    let needsConnection: Bool
    let run: Run

    init(
        _ name: String, _ usage: String, _ help: String, options: [CommandOption] = [],
        minimumArguments: Int = 0, usedArguments: Int? = 1, needsConnection: Bool = true,
        _ run: @escaping Run
    ) {
        self.name = name
        self.usage = usage
        self.help = help
        self.options = options
        self.minimumArguments = minimumArguments
        self.usedArguments = usedArguments
        self.needsConnection = needsConnection
        self.run = run
    }

    /// An option as it is typed. Long options have two hyphens, except zkCli.sh's in `reconfig`.
    func spelling(of option: CommandOption) -> String {
        (option.name.count == 1 || name == "reconfig" ? "-" : "--") + option.name
    }

    /// All commands, sorted by name, ignoring case.
    static let all: [Command] = [
        nodeCommands, readCommands, treeCommands, transferCommands, aclCommands, quotaCommands,
        watchCommands, ensembleCommands, sessionCommands,
    ].flatMap { $0 }.sorted { $0.name.lowercased() < $1.name.lowercased() }

    static func named(_ name: String) -> Command? {
        all.first { $0.name == name }
    }

    /// The command list in zkCli.sh's format, including Aviary's additional commands.
    static var list: String {
        let lines = all.map { "\t\($0.name) \($0.usage)" }
        return "ZooKeeper -server host:port -client-configuration properties-file cmd args\n"
            + lines.joined(separator: "\n")
    }
}
