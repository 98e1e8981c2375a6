import ArgumentParser
import AviaryCommandLine
import AviaryConfiguration
import AviaryLaunch
import AviaryServer
import AviarySystem
import AviaryTools

struct ConfigCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "config",
        abstract: "Check a zoo.cfg, or show and change a running ensemble's settings.",
        discussion: """
            Examples:
              aviary config check /etc/zookeeper/conf/zoo.cfg
                  Validate the file without starting a server.
              aviary config set acl.inherit=/ --client-dir orders/clients/admin
                  Change a setting for all members, without a restart.
              aviary config --keys | less
                  Every key of ZooKeeper \(AviaryVersion.compatible) and of Aviary: meaning, unit, default, and what \
            Aviary does with it. docs/configuration.md has the same tables.
            """,
        subcommands: [CheckConfigCommand.self] + ToolCommands.settings)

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
            nothing is written, so a server may be running. It neither loads the data nor finds ports \
            that another program holds.

            To check permissions too, run it as the server's user with --as-server-user. That is \
            implied if you own dataDir and are not root. Otherwise, files and directories that you may \
            not use are named as not checked.

            Like the server, the command reads JVM flags from the files environment, zookeeper-env.sh \
            and java.env, without running a shell. It understands assignments, `export`, `+=`, `unset`, \
            quotes, continued lines, `$NAME`, `${NAME:-default}`, `source FILE`, and the flag `@FILE`. It \
            skips other commands, such as `ulimit`, with a warning. It exits with 2 at `eval`, `read` or an \
            unclosed quote.

            A flag stays unresolved if it comes from `$(command)`, or is assigned under a condition. If \
            that flag may be a security setting, the server does not start.

            These forms stay unresolved too: a variable that is not set, such as `$ZOOBINDIR`; \
            `${NAME:=value}`; `export "$(command)"`; and a loop or pattern that sources files. If one of \
            them could hide a security setting, the server starts only with acceptUnresolvedFlags=true, \
            or on data that Aviary has served before.

            The JVM flag `-Djava.net.preferIPv4Stack=true` makes the server listen only on IPv4, even in \
            a variable whose other flags Aviary ignores. To override the flag, write \
            listenOnIPv4Only=false into zoo.cfg.

            With --json there is one object: usable, summary, warnings (including advice), \
            settings (KEY=VALUE for each that differs from its default), and plaintext (a warning) \
            if other machines can connect and clients do not use TLS. If the server would not \
            start, it has only usable and errors.

            Exit status: 0 nothing was found that stops a server; 1 it would start with warnings; 2 it \
            would not start. Advice leaves the status at 0: on missing directories, other machines' \
            addresses, certificates, and some keys that have no effect.
            """)

    @OptionGroup var source: ConfigurationSource

    @Flag(help: "You are the server's user, so a permission that you lack stops the server.")
    var asServerUser = false

    @Flag(help: "One JSON object for scripts.")
    var json = false

    func run() throws {
        var configuration: ServerConfiguration
        var warnings: [ConfigurationWarning]
        do throws(ConfigurationError) {
            (configuration, warnings) = try source.read()
        } catch {
            throw unusable([error.description])
        }
        warnings += try checkStartup(&configuration)
        json ? printJSON(configuration, warnings) : printText(configuration, warnings)
        if warnings.contains(where: { !$0.isNote && !$0.isAdvisory }) { throw ExitCode(1) }
    }

    /// - Returns: the warnings, unless a server would not start.
    private func checkStartup(_ configuration: inout ServerConfiguration) throws
        -> [ConfigurationWarning]
    {
        var findings = StartupInputs.check(&configuration)
        let directories = DirectoryCheck(configuration)
        directories.run(into: &findings)
        PortCheck(configuration).run(into: &findings)

        // A permission that the caller lacks proves nothing about a server that runs as another user.
        let isServerUser = asServerUser || directories.isRunByServerUser
        var messages: Set<String> = []
        let failures = findings.failures.filter { messages.insert($0.message).inserted }
        let certain = failures.filter { !$0.isDenied || isServerUser }
        if !certain.isEmpty { throw unusable(certain.map(\.message)) }

        var unchecked = failures.map(\.message)
        if unchecked.isEmpty, !isServerUser, let owner = directories.owner {
            unchecked = ["the permissions of user \(owner), who owns dataDir"]
        }
        for subject in unchecked {
            findings.advise(
                on: "NOT CHECKED:", of: configuration,
                "\(subject). Run this as the server's user, with --as-server-user")
        }

        messages.formUnion(findings.warnings.map(\.message))
        for problem in EncryptionReview(configuration).problems where !messages.contains(problem) {
            findings.advise(on: "certificates:", of: configuration, problem)
        }
        return findings.warnings
    }

    private func unusable(_ reasons: [String]) -> ExitCode {
        if json {
            print(["usable": false, "errors": reasons])
        } else {
            for reason in reasons { writeToStandardError("aviary: \(reason)\n") }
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
        // Nearly every small site has this one, so it stays out of the warnings that scripts read.
        if let advice = configuration.plaintextWarning {
            writeToStandardError("aviary: \(advice)\n")
        }
    }

    private func printJSON(
        _ configuration: ServerConfiguration, _ warnings: [ConfigurationWarning]
    ) {
        print([
            "usable": true, "summary": configuration.summary,
            "warnings": warnings.map(\.description), "plaintext": configuration.plaintextWarning,
            "settings": configuration.changedSettings.map { "\($0.key)=\($0.value)" },
        ])
    }

    private func print(_ object: JSONObject) {
        let output = Output()
        output.json(object)
        output.flush()
    }
}
