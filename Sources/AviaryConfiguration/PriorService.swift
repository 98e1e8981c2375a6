package import AviaryStorage
import AviarySystem

/// The evidence that Aviary has served a data directory. With it, unresolved JVM flags do not stop the
/// server, so that an upgrade cannot.
package enum PriorService: String {
    case confirmed
    /// Releases up to 0.5.0 left no file on a standalone server. But they allocated the space that they
    /// reserved in a log, where Apache leaves a hole. So does a copy of Apache's log.
    case guessed

    private static let fileName = "served"

    init?(of configuration: ServerConfiguration) {
        let logs = configuration.logDirectory
        if let recorded = Self.recorded(in: configuration) {
            self = recorded
        } else if Files.exists("\(configuration.snapshotDirectory)/member") {
            self = .confirmed
        } else if let newest = try? LogFile.names(in: PosixFiles(reading: logs)).last,
            let log = try? Files.status(of: "\(logs)/\(newest)"), log.allocatedBytes >= log.size
        {
            self = .guessed
        } else {
            return nil
        }
    }

    /// A guess is recorded as such, or the next start would take it for a fact.
    package static func record(for configuration: ServerConfiguration) throws(StorageError) {
        let evidence: PriorService = configuration.startsOnGuess ? .guessed : .confirmed
        if recorded(in: configuration) == evidence { return }
        var files = try PosixFiles(directory: configuration.snapshotDirectory)
        try files.replace(fileName, with: evidence.rawValue)
    }

    private static func recorded(in configuration: ServerConfiguration) -> PriorService? {
        (try? readTextFile("\(configuration.snapshotDirectory)/\(fileName)")).map {
            PriorService(rawValue: $0.trimmed) ?? .guessed
        }
    }
}

extension ServerConfiguration {
    /// Decides whether the server starts despite `JVMFlags.doubt`.
    package mutating func tolerate(_ doubt: ConfigurationError) throws(ConfigurationError)
        -> ConfigurationWarning
    {
        let key = "acceptUnresolvedFlags"
        if acceptsUnresolvedFlags {
            return ConfigurationWarning(
                file: doubt.file, line: doubt.line, key: "unresolved flags",
                message: "are skipped, because \(key)=true", isNote: true)
        }
        var doubt = doubt
        doubt.reason += ". If no security setting is among them, set \(key)=true"
        guard let evidence = PriorService(of: self) else { throw doubt }
        startsOnGuess = evidence == .guessed
        let reason =
            startsOnGuess
            ? "on a guess that Aviary has served this data before: a copy of Apache's data looks the same"
            : "because Aviary has served this data before"
        return ConfigurationWarning(
            file: doubt.file, line: doubt.line, key: "SECURITY SETTINGS MAY BE MISSING:",
            message: "\(doubt.reason). The server starts only \(reason)", isAdvisory: true)
    }
}
