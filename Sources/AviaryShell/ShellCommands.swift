package import ArgumentParser

/// The subcommands of `aviary` that this target implements.
package enum ShellCommands {
    package static let nodes = CommandGroup(
        name: "Node", subcommands: [ShellCommand.self, CShellCommand.self, TreeCommand.self])

    /// The commands inside `aviary shell`.
    package static var shellCommandNames: [String] { Command.all.map(\.name) }
}
