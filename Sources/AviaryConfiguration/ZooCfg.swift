package import AviarySystem

/// Reads the text of a `zoo.cfg`.
///
/// Later entries replace earlier ones. What ZooKeeper takes from the Java command line only
/// (`jute.maxbuffer`) may stand in the file too. Source: QuorumPeerConfig.parseProperties,
/// ZooKeeper 3.9.5.
///
/// Deviation: ZooKeeper falls back to the default where a system property is not a number, and
/// keeps quiet about keys it does not know; here the first is refused, the second warned about.
package enum ZooCfg {
    /// The variables of the environment that hold options for Java.
    package static let variables = JavaOptions.variables
    /// Java itself reads this variable. Its settings are reported, and not applied.
    package static let ignoredVariable = "JAVA_TOOL_OPTIONS"

    /// Reads no file itself.
    ///
    /// - Parameters:
    ///   - file: what messages call the text.
    ///   - environment: may hold `JVMFLAGS` and the like, whose settings count where the file has none.
    ///   - options: settings of the command line, which count in any case.
    ///   - exists: whether there is a file or directory of this path.
    ///   - readFile: gives the text of a file that this one leads to: that of `dynamicConfigFile`,
    ///     and `myid` of a member.
    package static func parse(
        _ text: String, file: String, environment: [String: String] = [:],
        options: [(option: String, key: String, value: String)] = [],
        exists: (String) -> Bool = { _ in true },
        readFile: TextFileReader
    ) throws(ConfigurationError) -> (ServerConfiguration, warnings: [ConfigurationWarning]) {
        let entries = try Self.entries(of: text, file: file)
        var reading = ZooCfgReading(file: file)
        let outside = JavaOptions.entries(in: environment)
        try reading.take(
            outside + entries
                + options.map {
                    PropertiesText.Entry(key: $0.key, value: $0.value, line: 0, source: $0.option)
                })
        try reading.finish(exists: exists, readFile: readFile)
        reading.warnAboutInactiveKeys()
        reading.warnAboutIgnored(JavaOptions.entries(in: environment, from: [ignoredVariable]))
        return (reading.configuration, reading.warnings)
    }

    /// The text that stands for a file where there is none: port 2181, for this machine only.
    package static let defaultText = """
        dataDir=./aviary-data
        clientPort=2181
        clientPortAddress=127.0.0.1
        """

    /// The keys and values of any text in the syntax of Java's properties; of one key the last.
    package static func values(
        of text: String, file: String
    ) throws(ConfigurationError) -> [String: String] {
        var values: [String: String] = [:]
        for entry in try entries(of: text, file: file) { values[entry.key] = entry.value }
        return values
    }

    /// The entries, with keys and values trimmed.
    static func entries(
        of text: String, file: String
    ) throws(ConfigurationError) -> [PropertiesText.Entry] {
        do throws(PropertiesText.SyntaxError) {
            return try PropertiesText.entries(of: text).map {
                PropertiesText.Entry(key: $0.key.trimmed, value: $0.value.trimmed, line: $0.line)
            }
        } catch {
            throw ConfigurationError(file: file, line: error.line, reason: error.reason)
        }
    }
}
