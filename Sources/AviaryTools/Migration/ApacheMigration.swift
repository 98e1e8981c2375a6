import ArgumentParser
import AviaryCommandLine
package import AviaryConfiguration
import AviaryStorage
import AviarySystem
import AviaryText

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

    /// - Parameter checkLogins: reads the login files as a server does.
    /// - Throws: an exit code, after printing the reason.
    package func run(checkLogins: (ServerConfiguration) throws(LaunchError) -> Void) async throws {
        var written: [String] = []
        var plan: MigrationPlan
        do {
            plan = try readPlan()
            if let configuration = plan.validate(checkLogins: checkLogins) {
                plan.noteDifferences(of: configuration)
                let profile = try await record(configuration, &plan.report)
                if let out, !plan.report.hasErrors {
                    written = try MigratedFolder(out, for: plan, profile: profile).write(
                        overwrites: overwrite)
                }
            }
        } catch {
            throw ToolExit.unusable(because: error)
        }
        try print(plan.report, written)
        if plan.report.hasErrors {
            throw ToolExit.found(
                "nothing was written; resolve each error, or give its setting up with --set KEY=")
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
        if let commandLine {
            let bytes = try attempt("read \(commandLine)") {
                try Files.read(commandLine, limit: 8 << 20)
            }
            guard let text = String(validating: bytes[...].withoutByteOrderMark, as: UTF8.self)
            else {
                throw UsageError("\(commandLine) is not UTF-8 text")
            }
            let line = try JavaCommandLine(
                JavaCommandLine.words(ofSaved: text, source: commandLine), environment: [:],
                directory: Files.canonical(".") ?? "/", source: commandLine)
            var plan = try MigrationPlan(line, changes: changedSettings())
            plan.report.add(
                .lost, "JAVA_TOOL_OPTIONS",
                "a saved command line does not show flags that Java took from the environment")
            return plan
        }
        let process = try pid.map(ApacheProcess.init) ?? ApacheProcess.find()
        let plan = try MigrationPlan(process.commandLine(), changes: changedSettings())
        for key in ["dataDir", "dataLogDir"] { try plan.settings[key].map(process.checkIsShared) }
        return plan
    }

    /// Records how Apache behaves, for `aviary migrate check`.
    private func record(_ configuration: ServerConfiguration, _ report: inout MigrationReport)
        async throws -> ServerProfile?
    {
        guard let profile = try await ServerProfile(of: configuration, as: connection.options()),
            !profile.isAviary
        else {
            report.add(
                .lost, "the check after the swap",
                "Apache's server is not serving, or cannot be reached; for TLS, pass --server, --ca and --cert"
            )
            return nil
        }
        let isWaived = try changedSettings().keys.contains {
            $0 == "sessionRequireClientSASLAuth" || $0.hasPrefix("enforce.auth.")
        }
        if profile.values[ServerProfile.anonymous] == ServerProfile.refused,
            configuration.security.requiredSchemes.isEmpty, !isWaived
        {
            report.add(
                .errors, "anonymous clients",
                "Apache refuses them, but these settings would not; have its files changed since it started, or does it use JAVA_TOOL_OPTIONS?"
            )
        }
        return profile
    }

    private func print(_ report: MigrationReport, _ written: [String]) throws {
        let output = Output()
        if json {
            output.json { json in
                json.beginObject()
                json.add("ok", !report.hasErrors)
                report.write(to: &json)
                json.add("files", written)
                json.endObject()
            }
        } else {
            report.print(to: output)
            if let out, !written.isEmpty {
                output.line(output.bold("Written, and readable only by their owner"))
                for path in written { output.line("  \(path)") }
                output.line("After the swap, run: aviary migrate check \(Words.forShell(out))")
            }
        }
        try output.finish()
    }
}

extension ToolExit {
    static func unusable(because error: any Error) -> any Error {
        switch error {
        case is ExitCode, is ValidationError: error
        case let error as UsageError: unusable(error.reason)
        case let error as StorageError: unusable(error.message)
        default: unusable("\(error)")
        }
    }
}
