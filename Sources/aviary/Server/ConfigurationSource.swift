import ArgumentParser
import AviaryConfiguration
import AviaryServer
import AviarySystem

/// Where a server's settings come from: a file, the command line, and Java's variables.
struct ConfigurationSource: ParsableArguments {
    @Argument(help: "The configuration to run with.", completion: .file(extensions: ["cfg"]))
    var zooCfg: String?

    @Option(help: "The client port; overrides the file.")
    var port: Int?

    @Option(help: "The data directory; overrides the file.", completion: .directory)
    var dataDir: String?

    func read() throws(ConfigurationError) -> (ServerConfiguration, [ConfigurationWarning]) {
        let text: String
        do throws(TextFileError) {
            text =
                try zooCfg.map { path throws(TextFileError) in
                    try readTextFile(path, mayBeLatin1: true)
                } ?? ZooCfg.defaultText
        } catch {
            throw ConfigurationError(file: zooCfg ?? "", line: nil, reason: error.reason)
        }
        var options: [(option: String, key: String, value: String)] = []
        if let port { options.append(("--port", "clientPort", "\(port)")) }
        if let dataDir { options.append(("--data-dir", "dataDir", dataDir)) }
        var (configuration, warnings) = try ZooCfg.parse(
            text, file: zooCfg ?? "default settings", environment: Self.environment,
            options: options, exists: Files.exists,
            readFile: { path throws(TextFileError) in try readTextFile(path) })
        configuration.file = zooCfg
        return (configuration, warnings)
    }

    /// The variables that hold options for Java.
    private static var environment: [String: String] {
        (ZooCfg.variables + [ZooCfg.ignoredVariable]).reduce(into: [:]) { $0[$1] = Environment[$1] }
    }
}
