import AviarySystem

/// The command line of Apache's server, in which a shell has nothing left to do.
package struct JavaCommandLine {
    private static let mainClasses = [
        "org.apache.zookeeper.server.quorum.QuorumPeerMain",
        "org.apache.zookeeper.server.ZooKeeperServerMain",
    ]
    private static let optionsWithValue: Set = [
        "-cp", "-classpath", "--class-path", "-p", "--module-path", "--add-opens", "--add-exports",
        "--add-modules",
    ]

    private static let shellCharacters = Set("$`\\“”‘’")
    private static let maximumWords = 5000
    /// Prefixes of the keys that Aviary's server takes from flags, but Apache's only from its file.
    ///
    /// Source: QuorumPeerConfig.parseProperties, ZooKeeper 3.9.5.
    private static let ignoredAsFlags = [
        "quorum.auth.", "metricsProvider.", "secureClientPortAddress", "sslQuorumReloadCertFiles",
        "oraclePath", "server.", "group.", "weight.",
    ]

    /// The JVM's options. A later one overrides an earlier one.
    package private(set) var options: [String] = []
    /// The server's working directory.
    package let directory: String
    private var arguments: [String] = []
    private let source: String

    package static func isServer(_ words: [String]) -> Bool {
        words.first.map(isJava) == true && words.contains(where: mainClasses.contains)
    }

    private static func isJava(_ word: String) -> Bool { word.split(separator: "/").last == "java" }

    /// Splits a copy of `/proc/PID/cmdline`, or a line of `ps` or of `zkServer.sh print-cmd`.
    package static func words(ofSaved text: String, source: String) throws(ConfigurationError)
        -> [String]
    {
        if text.contains("\0") {
            return text.split(separator: "\0").map(String.init).filter { !$0.trimmed.isEmpty }
        }
        let lines = text.split(whereSeparator: \.isNewline).map { String($0).trimmed }.filter {
            $0.first != "#" && !$0.contains(" grep ")
        }
        let all = JavaOptions.words(
            of: lines.map { $0.last == "\\" ? String($0.dropLast()) : $0 }.joined(separator: " "))
        let words = all.drop { !isJava($0) }.prefix { $0 != ">" }
        if words.contains(where: { $0.contains(where: shellCharacters.contains) }) {
            throw ConfigurationError(
                file: source, line: nil,
                reason: "has text that only a shell can evaluate; \(advice)")
        }
        // `ps` drops the quotes of this option, which zkServer.sh always passes.
        return Array(words).replacing(["-XX:OnOutOfMemoryError=kill", "-9", "%p"], with: [])
    }

    private static let advice = "save the exact command line with: cat /proc/PID/cmdline > FILE"

    /// - Parameters:
    ///   - environment: the server's, from which Java takes more options.
    ///   - source: where the words are from, for messages.
    ///   - file: the `zoo.cfg` of a server that runs inside another program.
    package init(
        _ words: [String], environment: [String: String], directory: String, source: String,
        file: String? = nil
    ) throws(ConfigurationError) {
        (self.directory, self.source) = (directory, source)
        let inherited = { JavaOptions.words(of: environment[$0] ?? "") }
        let all = try expanded(
            inherited("JAVA_TOOL_OPTIONS") + inherited("JDK_JAVA_OPTIONS") + words.dropFirst())
        guard all.count <= Self.maximumWords else {
            throw error("has more than \(Self.maximumWords) words; is it the right file?")
        }
        guard file != nil || all.count(where: Self.mainClasses.contains) == 1 else {
            throw error(
                "is not the command line of one ZooKeeper server; if the server runs inside another program, "
                    + "name its zoo.cfg with --config, and otherwise \(Self.advice)")
        }
        var rest = all[...]
        while let word = rest.first, word.hasPrefix("-") {
            rest = rest.dropFirst(Self.optionsWithValue.contains(word) ? 2 : 1)
            if !Self.optionsWithValue.contains(word) { options.append(word) }
        }
        if rest.dropFirst().contains(where: { Self.mainClasses.contains($0) }) {
            throw error(
                "has a word that is not an option of Java, perhaps part of a value with spaces; \(Self.advice)"
            )
        }
        options += inherited("_JAVA_OPTIONS")
        arguments = file.map { [$0] } ?? Array(rest.dropFirst())
        guard arguments.count == 1 || (2...4).contains(arguments.count) && Int(arguments[0]) != nil
        else {
            throw error("does not end with one zoo.cfg; \(Self.advice)")
        }
    }

    /// The `zoo.cfg`; nil if the port and the data directory are arguments.
    package var file: String? { arguments.count == 1 ? absolute(arguments[0]) : nil }

    package var properties: [String: String] {
        Dictionary(JavaOptions.properties(in: JavaOptions.text(of: options))) { $1 }
    }

    package func absolute(_ path: String) -> String {
        path.hasPrefix("/")
            ? path : "\(directory == "/" ? "" : directory)/\(path.trimmingPrefix("./"))"
    }

    /// The settings that Apache's server applies, by their keys in Aviary, and the keys that it ignores
    /// although Aviary would not.
    package func settings() throws(ConfigurationError) -> (
        applied: [String: String], ignored: [String]
    ) {
        var (applied, ignored) = ([String: String](), [String]())
        for (name, value) in properties {
            guard let key = JavaOptions.key(of: name) else { continue }
            if key != name,
                JavaOptions.isIgnoredInFile(key)
                    || Self.ignoredAsFlags.contains(where: key.hasPrefix)
            {
                ignored.append(name)
            } else {
                applied[key] = value
            }
        }
        guard let file else {
            applied.merge(zip(["clientPort", "dataDir", "tickTime", "maxClientCnxns"], arguments)) {
                $1
            }
            return (applied, ignored.sorted())
        }
        for (key, value) in try ZooCfg.values(of: read(file), file: file) {
            if JavaOptions.isIgnoredInFile(key) {
                ignored.append(key)
            } else {
                applied[key] = value
            }
        }
        return (applied, ignored.sorted())
    }

    /// Whether a property is one of the server's settings.
    package static func isSetting(_ property: String) -> Bool {
        JavaOptions.key(of: property) != nil
    }

    private func expanded(_ words: [String]) throws(ConfigurationError) -> [String] {
        var all: [String] = []
        for word in words {
            guard let file = JavaOptions.argumentFile(in: word) else {
                all.append(word)
                continue
            }
            all += JavaOptions.words(ofArgumentFile: try read(absolute(file)))
        }
        return all
    }

    private func read(_ file: String) throws(ConfigurationError) -> String {
        do {
            return try readTextFile(file, mayBeLatin1: true)
        } catch {
            throw ConfigurationError(
                file: file, line: nil, reason: "\(error.reason); \(source) names it")
        }
    }

    private func error(_ reason: String) -> ConfigurationError {
        ConfigurationError(file: source, line: nil, reason: reason)
    }
}
