public import ArgumentParser
import AviaryConfiguration
import AviaryServer
import AviarySystem
import CCrashReport
public import Logging
import Synchronization

/// `aviary server`, and all of `aviary-server`.
package struct ServerCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "server",
        abstract: "Run a server until SIGTERM or Ctrl-C.",
        discussion: """
            Without a file, the server listens on 127.0.0.1:2181 and keeps its data in \
            ./aviary-data. A file is a zoo.cfg as ZooKeeper's; two lines are enough:

              dataDir=/var/lib/aviary
              clientPort=2181

            More than one server.N=host:2888:3888 line is an ensemble, which also needs \
            initLimit, syncLimit and a file myid in dataDir: see docs/ensemble.md.

            Settings that ZooKeeper takes from JVMFLAGS or SERVER_JVMFLAGS, as \
            -Dzookeeper.KEY=VALUE, apply unless the file sets them. The variables may be set in a \
            java.env beside the file, which is read but not executed.

            Keys that have no effect in Aviary are warned about by name. A value that cannot be \
            used ends the program with status 2 before anything is touched; to see what a file \
            means without a start, run: aviary config check zoo.cfg

            SIGHUP or aviary reload applies the file's administrators, tenants, grants of the feed, \
            admin.nodeAccess, acl.inherit, enforceQuota, blockedIdentities and minimumLogLevel.

            Exit status: 0 stopped by SIGTERM or Ctrl-C; 1 the server could not start or failed \
            later, for example because of a busy port, corrupt data or a disk error; 2 wrong \
            usage, invalid settings, or too few file descriptors; 14 the election port could not \
            be bound.
            """)

    @OptionGroup var source: ConfigurationSource

    @Option(help: "The lowest log level to print, unless the file sets minimumLogLevel.")
    var logLevel = Logger.Level.info

    @Flag(help: "Print the keys that have an effect in a zoo.cfg, with examples, and exit.")
    var keys = false

    package init() {}

    package func run() async throws { try await run(agent: nil) }

    package func run(agent: (any ServerAgent)?, isContainer: Bool = false) async throws {
        if keys {
            for line in ZooCfg.keys { writeToStandardOutput(line + "\n") }
            return
        }
        let reloader = Reloader(
            source: source, defaultLevel: logLevel, level: SharedLogLevel(logLevel))
        // Add the version to the first log line, which may be the startup message or a warning.
        let hasNamedBuild = Atomic(false)
        let build = Logger.MetadataProvider {
            hasNamedBuild.exchange(true, ordering: .relaxed)
                ? [:] : ["version": .string(AviaryVersion.withCommit)]
        }
        let logger = Logger(label: "aviary") { _ in
            var handler = ConsoleLogHandler(level: reloader.level)
            handler.metadataProvider = build
            handler.writesToJournal = aviary_standard_error_is_journal()
            return handler
        }
        let configuration: ServerConfiguration
        do throws(ConfigurationError) {
            let warnings: [ConfigurationWarning]
            (configuration, warnings) = try source.read()
            reloader.applyLogLevel(of: configuration)
            for warning in warnings { logger.log(warning) }
            if let warning = configuration.plaintextWarning { logger.warning("\(warning)") }
        } catch {
            throw end(because: error.description + adviceIfHidden([error.file]), exitCode: 2)
        }
        let port =
            configuration.clientPort >= 0
            ? configuration.clientPort : configuration.encryption.secureClientPort
        do throws(LaunchError) {
            try await Launcher.run(configuration, reloader, agent: agent, logger: logger) {
                writeToStandardOutput($0 + "\n")
                hasNamedBuild.store(true, ordering: .relaxed)
                // Tests with Testcontainers wait for these words of Apache's.
                if isContainer { logger.info("finished binding to port \(port)") }
            }
        } catch {
            let denied = error.isDenied ? [configuration.dataDir, configuration.dataLogDir] : []
            throw end(because: error.message + adviceIfHidden(denied), exitCode: error.exitCode)
        }
    }

    /// The end of an error message; empty unless one of the paths is below a hidden directory.
    private func adviceIfHidden(_ paths: [String]) -> String {
        let hidden = paths.compactMap { ServiceManager.hiddenDirectory(above: $0) }
        guard let directory = hidden.first else { return "" }
        return
            ". Note that \(directory) is closed to every user here, as by ProtectHome in a systemd "
            + "unit; keep the server's files elsewhere"
    }

    /// Prints the reason on standard error, in one line, and returns the exit code to throw.
    private func end(because reason: String, exitCode: Int32) -> ExitCode {
        let prefix =
            aviary_standard_error_is_journal() ? ConsoleLogHandler.journalPrefix(of: .error) : ""
        writeToStandardError("\(prefix)aviary: \(reason)\n")
        return ExitCode(exitCode)
    }
}

extension Logger.Level: @retroactive ExpressibleByArgument {}

extension Logger {
    func log(_ warning: ConfigurationWarning) {
        var metadata: Logger.Metadata = ["file": "\(warning.file)"]
        if let line = warning.line { metadata["line"] = "\(line)" }
        log(
            level: warning.isNote ? .info : .warning, "\(warning.key) \(warning.message)",
            metadata: metadata)
    }
}
