import ArgumentParser
import AviaryConfiguration
import AviaryServer
import AviarySystem
import AviaryText

struct ConfigCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "config",
        abstract: "Explain the keys of a zoo.cfg, and what a file means.",
        discussion: """
            Examples:
              aviary config check /etc/zookeeper/conf/zoo.cfg
                  Validate the file without starting a server.
              aviary config --keys | less
                  Every key of ZooKeeper 3.9.5 and of Aviary: meaning, unit, default, and what \
            Aviary does with it. docs/configuration.md has the same tables.
            """,
        subcommands: [CheckConfigCommand.self])

    @Flag(help: "Print every key with its meaning, as tables in Markdown.")
    var keys = false

    /// For Scripts/manual and the tests.
    @Flag(help: .private)
    var actions = false

    func run() throws {
        if actions { return writeToStandardOutput(Action.manual) }
        guard keys else { throw CleanExit.helpRequest(self) }
        writeToStandardOutput(ZooCfg.manual)
    }
}

struct CheckConfigCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check",
        abstract: "Validate a zoo.cfg without starting a server.",
        discussion: """
            Prints warnings, then the effective settings. The members are those that the server \
            would use, which after a reconfiguration are stored with its data. Nothing is started and \
            nothing is written. Exit status: 0 if a server would start with the file, 1 if it \
            would start with warnings, 2 if it would not. Some warnings about keys that \
            have no effect leave the status at 0. So do advice on certificates, and files that you \
            may not read, which are named as not checked.
            """)

    @OptionGroup var source: ConfigurationSource

    @Flag(help: "One JSON object for scripts.")
    var json = false

    func run() throws {
        var configuration: ServerConfiguration
        var warnings: [ConfigurationWarning]
        do throws(ConfigurationError) {
            (configuration, warnings) = try source.read()
        } catch {
            throw unusable(error.description)
        }
        let file = source.zooCfg ?? "default settings"
        let findings = StartupInputs.check(&configuration)
        warnings += findings.warnings
        for failure in findings.failures {
            // The server may run as another user.
            guard failure.message.contains(Errno.permissionDenied.description) else {
                throw unusable(failure.message)
            }
            warnings.append(
                .init(
                    adviceOn: "NOT CHECKED:", in: file,
                    "\(failure.message). Run this as the server's user"))
        }
        let failed = findings.failures.map(\.message)
        for problem in EncryptionReview(configuration).problems where !failed.contains(problem) {
            warnings.append(.init(adviceOn: "certificates:", in: file, problem))
        }
        json ? printJSON(configuration, warnings) : printText(configuration, warnings)
        if warnings.contains(where: { !$0.isNote && !$0.isAdvisory }) { throw ExitCode(1) }
    }

    private func unusable(_ reason: String) -> ExitCode {
        if json {
            print { writer in
                writer.add("usable", false)
                writer.add("error", reason)
            }
        } else {
            writeToStandardError("aviary: \(reason)\n")
        }
        return ExitCode(2)
    }

    private func printText(
        _ configuration: ServerConfiguration, _ warnings: [ConfigurationWarning]
    ) {
        for warning in warnings { writeToStandardOutput(warning.description + "\n") }
        if !warnings.isEmpty { writeToStandardOutput("\n") }
        writeToStandardOutput(configuration.summary + "\n")
        for (key, value) in configuration.changedSettings {
            writeToStandardOutput("\(key)=\(value)\n")
        }
    }

    private func printJSON(
        _ configuration: ServerConfiguration, _ warnings: [ConfigurationWarning]
    ) {
        print { writer in
            writer.add("usable", true)
            writer.add("summary", configuration.summary)
            writer.add("warnings", warnings.map(\.description))
            writer.add("settings", configuration.changedSettings.map { "\($0.key)=\($0.value)" })
        }
    }

    private func print(_ fill: (inout JSONWriter) -> Void) {
        var writer = JSONWriter()
        writer.beginObject()
        fill(&writer)
        writer.endObject()
        writeToStandardOutput(String(decoding: writer.bytes, as: UTF8.self) + "\n")
    }
}
