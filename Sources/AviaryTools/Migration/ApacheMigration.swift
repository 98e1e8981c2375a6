import ArgumentParser
import AviaryCommandLine
package import AviaryConfiguration
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire

/// Reads an Apache server, reports what a move changes, and writes Aviary's configuration.
package struct ApacheMigration: ParsableArguments {
    @Argument(
        help: "The directory for Aviary's zoo.cfg. Without it, nothing is written.",
        completion: .directory)
    var out: String?

    @Option(help: "The process of Apache's server, if several are running.")
    var pid: Int?

    @Option(
        help: ArgumentHelp("A saved command line, instead of a running server.", valueName: "file"),
        completion: .file())
    var commandLine: String?

    @Option(
        help: ArgumentHelp(
            "The zoo.cfg of a server that runs inside another program.", valueName: "file"),
        completion: .file())
    var config: String?

    @Flag(help: "Do not check /etc/aviary against the user and the sandbox of the systemd service.")
    var noService = false

    @Option(
        name: .customLong("set"),
        help: ArgumentHelp(
            "Change a setting, or remove it with an empty value. May be repeated.",
            valueName: "key=value"))
    var changes: [String] = []

    @Flag(help: "Replace files in the directory, such as the zoo.cfg of Aviary's package.")
    var overwrite = false

    @Flag(help: "Print one JSON object.")
    var json = false

    @OptionGroup(title: "A login to try on the server") var connection: AuthenticatedServers

    package init() {}

    package func validate() throws {
        if pid != nil, commandLine != nil {
            throw ValidationError("Only one of --pid and --command-line.")
        }
        for (key, value) in try changedSettings()
        where !value.isEmpty && ConfigurationKey.named(key) == nil {
            throw ValidationError("\(key) is not a key of zoo.cfg; see aviary config --keys.")
        }
    }

    /// - Parameter check: the server's start-up check.
    /// - Throws: an exit code, after printing the reason.
    package func run(check: (inout ServerConfiguration) -> StartupFindings) async throws {
        var written: [String] = []
        var plan: MigrationPlan
        do {
            plan = try readPlan()
            let profile = try await record(&plan)
            if let configuration = try plan.validate(check: check) {
                if let profile { plan.reportContradictions(configuration, profile) }
                plan.noteDifferences(of: configuration)
                plan.noteDifferences(from: profile?.facts.release)
                let rootACL = plan.checkData(of: configuration, live: profile?.finalFacts)
                plan.noteAdministrators(of: configuration, rootACL: rootACL)
                plan.checkDirectories(
                    of: configuration,
                    isForService: !noService && out.map(ServiceSandbox.runs) == true)
            }
            plan.reportSettings()
            if let out, !plan.report.hasErrors {
                written = try MigratedFolder(out, for: plan, profile: profile).write(
                    overwrites: overwrite)
            }
        } catch {
            throw ToolExit.unusable(because: error)
        }
        try print(plan.report, written)
        if plan.report.hasErrors {
            throw ToolExit.found(
                "nothing was written; follow the advice of each error. --set KEY= gives a setting up"
            )
        }
    }

    private func changedSettings() throws -> [String: String] {
        let pairs = try changes.map { text in
            guard let sign = text.firstIndex(of: "=") else {
                throw ValidationError("Write --set as KEY=VALUE.")
            }
            return (
                ConfigurationKey.canonicalName(of: String(text[..<sign])),
                String(text[sign...].dropFirst())
            )
        }
        return Dictionary(pairs) { $1 }
    }

    private func readPlan() throws -> MigrationPlan {
        let file = try config.map { name in
            guard let path = Files.canonical(name) else { throw UsageError("cannot find \(name)") }
            return path
        }
        if let commandLine {
            let bytes = try attempt("read \(commandLine)") {
                try Files.read(commandLine, limit: 8 << 20)
            }
            guard let text = String(validating: bytes.withoutByteOrderMark, as: UTF8.self)
            else {
                throw UsageError("\(commandLine) is not UTF-8 text")
            }
            let line = try JavaCommandLine(
                JavaCommandLine.words(ofSaved: text, source: commandLine), environment: [:],
                directory: Files.canonical(".") ?? "/", source: commandLine, file: file)
            var plan = try MigrationPlan(line, changes: changedSettings())
            plan.report.add(
                .lost, "JAVA_TOOL_OPTIONS",
                "a saved command line does not show flags that Java took from the environment")
            return plan
        }
        let process = try pid.map(ApacheProcess.init) ?? ApacheProcess.find()
        let plan = try MigrationPlan(process.commandLine(file: file), changes: changedSettings())
        for key in MigrationPlan.dataKeys {
            try (plan.formerDirectories[key] ?? plan.settings[key]).map(process.checkIsShared)
        }
        return plan
    }

    /// Records how Apache behaves, for `aviary migrate check`.
    private func record(_ plan: inout MigrationPlan) async throws -> ServerProfile? {
        // The validation reports why the settings cannot be parsed.
        guard let configuration = try? plan.apacheConfiguration() else { return nil }
        guard let profile = try await ServerProfile(of: configuration, as: connection.options()),
            !profile.isAviary
        else {
            plan.report.add(
                commandLine == nil ? .errors : .lost, "the check after the swap",
                "Apache's server is not serving, or cannot be reached; has its port in zoo.cfg changed since it started? "
                    + "For another port or TLS, pass --server, --ca and --cert. With --command-line, the move continues unchecked"
            )
            return nil
        }
        plan.adapt(to: profile.facts)
        plan.report.apacheVersion = profile.facts.release.text
        return profile
    }

    /// The directory and the connection options of this command line, without the secret of `--auth`.
    private var checkArguments: [String] {
        let withValue = ["--pid", "--command-line", "--config", "--set", "--auth"]
        var rest = CommandLine.arguments.dropFirst(2).trimmingPrefix(["apache"])
        var words: [String] = []
        while let word = rest.popFirst() {
            let name = String(word.prefix { $0 != "=" })
            if name == "--auth" { words += [name, "SCHEME:CREDENTIAL"] }
            if withValue.contains(word) { rest = rest.dropFirst() }
            if !(withValue + ["--overwrite", "--no-service"]).contains(name) { words.append(word) }
        }
        return words
    }

    private func print(_ report: MigrationReport, _ written: [String]) throws {
        let output = Output()
        if json {
            output.json(report.json.adding(["files": written]))
        } else {
            report.print(to: output)
            if !written.isEmpty {
                output.line(output.bold("Written, and readable only by their owner"))
                for path in written { output.line("  \(path)") }
                let arguments = checkArguments.map(Words.forShell).joined(separator: " ")
                output.line("After the swap, run: aviary migrate check \(arguments)")
            }
        }
        try output.finish()
    }
}
