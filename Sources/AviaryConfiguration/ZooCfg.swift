import AviaryDigests
package import AviarySystem

/// Reads the text of a `zoo.cfg`.
///
/// Later entries replace earlier ones. Settings that ZooKeeper reads only from JVM flags, such as
/// `jute.maxbuffer`, may also be in the file. Source: QuorumPeerConfig.parseProperties, ZooKeeper
/// 3.9.5.
///
/// Deviation: ZooKeeper uses the default if a system property is not a number, and silently ignores
/// unknown keys. Aviary rejects the former and warns about the latter.
package enum ZooCfg {
    /// Parses a configuration, accessing files only through the given closures.
    ///
    /// - Parameters:
    ///   - file: the file name to use in messages.
    ///   - flags: their settings apply unless the file overrides them.
    ///   - options: command-line settings, which override all others.
    ///   - exists: whether a file or directory exists.
    ///   - readFile: reads a file that the configuration refers to: `dynamicConfigFile`, or a
    ///     member's `myid`.
    package static func parse(
        _ text: String, file: String, flags: JVMFlags = JVMFlags(),
        options: [(option: String, key: String, value: String)] = [],
        exists: (String) -> Bool = { _ in true },
        readFile: TextFileReader
    ) throws(ConfigurationError) -> (ServerConfiguration, warnings: [ConfigurationWarning]) {
        let entries = try Self.entries(of: text, file: file)
        var reading = ZooCfgReading(file: file)
        reading.warnings = flags.warnings
        reading.configuration.security.javaProperties = Secret(flags.properties)
        try reading.take(
            entries
                + options.map {
                    PropertiesText.Entry(key: $0.key, value: $0.value, line: 0, source: $0.option)
                },
            overriding: flags.unconfirmedEntries.filter(reading.isHarmless)
                + flags.entries(from: JavaOptions.variables))
        try reading.finish(exists: exists, readFile: readFile)
        reading.warnAboutInactiveKeys()
        try reading.checkIgnored(flags.otherEntries)
        try reading.checkUnknownTLSKeys(also: flags.otherEntries)
        try reading.checkJavaTrustStore()
        try reading.checkJavaRevocation()
        return (reading.configuration, reading.warnings)
    }

    /// The text used when there is no file: port 2181, on loopback only.
    package static let defaultText = """
        dataDir=./aviary-data
        clientPort=2181
        clientPortAddress=127.0.0.1
        """

    /// Parses any Java properties text. The last value of a key wins.
    package static func values(
        of text: String, file: String
    ) throws(ConfigurationError) -> [String: String] {
        var values: [String: String] = [:]
        for entry in try entries(of: text, file: file) { values[entry.key] = entry.value }
        return values
    }

    /// A line of a `zoo.cfg`. The value is escaped, so that it cannot span lines.
    package static func line(_ key: String, _ value: String) -> String {
        let escapes: [Unicode.Scalar: String] = ["\\": "\\\\", "\n": "\\n", "\r": "\\r"]
        return "\(key)=" + value.unicodeScalars.map { escapes[$0] ?? String($0) }.joined()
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
