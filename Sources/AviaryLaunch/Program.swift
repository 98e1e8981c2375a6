package import ArgumentParser
import AviarySystem
import CCrashReport

/// The start-up and the exit statuses that `aviary` and `aviary-server` share.
package enum Program {
    /// The answer to `--version`.
    package static let version = "aviary \(AviaryVersion.number)"

    /// Like ArgumentParser's `main`, except that a usage error exits with status 2, as any invalid
    /// value does.
    ///
    /// - Parameter improve: turns ArgumentParser's message for a usage error into the one to print.
    package static func run<Root: ParsableCommand>(
        _ root: Root.Type, improvingUsageErrors improve: (String) -> String = { $0 }
    ) async {
        // Swift's runtime needs /proc to find the arguments. Without any, every command would print
        // the overview, or start a default server, and seem to have succeeded.
        if CommandLine.arguments.isEmpty {
            writeToStandardError("aviary: cannot read the command line; /proc must be mounted\n")
            root.exit(withError: ExitCode(2))
        }

        unsafe aviary_report_crashes(AviaryVersion.withCommit)
        SharedThreads.limit()

        do {
            var command = try root.parseAsRoot()
            if var command = command as? any AsyncParsableCommand {
                try await command.run()
            } else {
                try command.run()
            }
        } catch {
            if let help = HelpScreen<Root>.text(for: error) {
                writeToStandardOutput(help + "\n")
                root.exit()
            }

            guard root.exitCode(for: error) == .validationFailure else {
                root.exit(withError: error)
            }
            writeToStandardError(improve(root.fullMessage(for: error)) + "\n")
            root.exit(withError: ExitCode(2))
        }
    }
}
