/// Settings for Apache's server that are passed as `-Dzookeeper.KEY=VALUE` JVM flags in environment
/// variables.
///
/// Source: zkServer.sh and zkEnv.sh, ZooKeeper 3.9.5; kafka-run-class.sh.
enum JavaOptions {
    /// The variables that the scripts put on the command line, in the same order.
    static let variables = ["SERVER_JVMFLAGS", "JVMFLAGS", "KAFKA_OPTS"]

    /// Variables that only some launchers or Java itself read. Their settings are not applied, except
    /// for `JVMFlags.unconfirmedEntries`.
    static let ignoredVariables = [
        "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS", "JAVA_OPTS", "EXTRA_ARGS",
    ]

    /// With this property, Java opens no IPv6 socket.
    static let ipv4Property = "java.net.preferIPv4Stack"
    static let ipv4Key = "listenOnIPv4Only"

    static func entries(in flags: String, source: String) -> [PropertiesText.Entry] {
        let literal = flags.split(whereSeparator: \.isWhitespace)
        return properties(in: flags).compactMap { name, value in
            if name == ipv4Property {
                return PropertiesText.Entry(
                    key: ipv4Key, value: "\(value.lowercased() == "true")", line: 0, source: source)
            }
            guard let key = key(of: name) else { return nil }
            // A shell passes the quotes in a variable on to Java, where they keep these switches off.
            let isQuoted =
                ["skipACL=yes", "allowSaslFailedClients=true"].contains(
                    "\(key)=\(value.lowercased())")
                && !literal.contains("-D\(name)=\(value)"[...])
            return PropertiesText.Entry(
                key: key, value: isQuoted ? "\"\(value)\"" : value, line: 0, source: source)
        }
    }

    /// The name of the security setting that a flag may set; nil if the flag cannot affect
    /// security. Parts of the flag may be `ShellScript.unknown`.
    static func securityConcern(of flag: String) -> String? {
        let known = String(flag.prefix { $0 != ShellScript.unknown })
        if "-D".hasPrefix(known) || argumentFile(in: flag) != nil { return "some flags" }
        guard let name = properties(in: known).first?.name else { return nil }
        if name == ipv4Property || key(of: name).map(ConfigurationKey.protects) == true {
            return name
        }
        // Whether the rest of the property's name is unknown.
        let isOpen = known != flag && !known.contains("=")
        let mayProtect = ["zookeeper.", "java.security."].contains {
            $0.hasPrefix(name) || name.hasPrefix($0)
        }
        return isOpen && mayProtect ? name : nil
    }

    static func exposesJMX(_ flag: String) -> Bool {
        ["-javaagent:", "-Dcom.sun.management.jmxremote.port="].contains(where: flag.hasPrefix)
    }

    /// Whether Apache's server ignores this key in `zoo.cfg`, although Aviary applies it. Apache turns
    /// the key into a property by adding `zookeeper.` to it.
    static func isIgnoredInFile(_ key: String) -> Bool {
        key.hasPrefix("zookeeper.")
            || withoutPrefix.contains(where: key.hasPrefix)
                && !["fsync.warningthresholdms", "jute.maxbuffer.extrasize"].contains(key)
    }

    static func argumentFile(in flag: String) -> String? {
        ["@", "-XX:VMOptionsFile="].first(where: flag.hasPrefix).map {
            String(flag.dropFirst($0.count))
        }
    }

    /// The `-D` properties in a list of JVM flags.
    static func properties(in flags: String) -> [(name: String, value: String)] {
        words(of: flags).compactMap { word in
            guard word.hasPrefix("-D") else { return nil }
            let parts = word.dropFirst(2).split(
                separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            return parts.first.map { (String($0), parts.count > 1 ? String(parts[1]) : "") }
        }
    }

    /// The `zoo.cfg` key for a Java property; nil if the property is not a server setting.
    static func key(of property: String) -> String? {
        let prefix = "zookeeper."
        if property.hasPrefix(prefix) {
            let key = String(property.dropFirst(prefix.count))
            let isForLogs = logging.contains { key.hasPrefix($0) }
            return isForLogs || onlyInFile.contains(key) ? nil : key
        }
        return withoutPrefix.contains { property.hasPrefix($0) } ? property : nil
    }

    /// The properties that Apache reads without the `zookeeper.` prefix.
    private static let withoutPrefix = [
        "jute.maxbuffer", "readonlymode.enabled", "znode.container.",
        "java.security.auth.login.config", "java.security.krb5.conf", "fsync.warningthresholdms",
    ]
    private static let logging = [
        "log.", "log4j", "root.logger", "console.", "tracelog.", "jmx.", "auditlog.",
    ]
    /// The keys that Apache's server reads only from `zoo.cfg`, never from JVM flags.
    ///
    /// Source: QuorumPeerConfig.parseProperties, ZooKeeper 3.9.5.
    private static let onlyInFile: Set<String> = [
        "dataDir", "dataLogDir", "clientPort", "clientPortAddress", "clientPortListenBacklog",
        "tickTime", "maxClientCnxns", "minSessionTimeout", "maxSessionTimeout", "initLimit",
        "syncLimit", "connectToLearnerMasterLimit", "electionAlg", "quorumListenOnAllIPs",
        "peerType", "syncEnabled", "dynamicConfigFile", "autopurge.snapRetainCount",
        "autopurge.purgeInterval", "standaloneEnabled", "reconfigEnabled", "localSessionsEnabled",
        "localSessionsUpgradingEnabled", "observerMasterPort", "secureClientPort", "sslQuorum",
        "portUnification",
    ]

    static func words(ofArgumentFile text: String) -> [String] {
        text.split(whereSeparator: \.isNewline).flatMap {
            words(of: String($0)).prefix { $0.first != "#" }
        }
    }

    /// The inverse of `words(of:)`.
    static func text(of words: [String]) -> String {
        words.map { word in
            guard word.contains(where: { $0.isWhitespace || "\"'".contains($0) }) else {
                return word
            }
            return "'" + word.replacing("'", with: "'\"'\"'") + "'"
        }.joined(separator: " ")
    }

    /// Splits at unquoted whitespace, and removes the quotes.
    static func words(of text: String) -> [String] {
        var words: [String] = []
        var word = ""
        var quote: Character?
        for character in text {
            if character == quote {
                quote = nil
            } else if quote == nil, character == "\"" || character == "'" {
                quote = character
            } else if quote == nil, character.isWhitespace {
                if !word.isEmpty { words.append(word) }
                word = ""
            } else {
                word.append(character)
            }
        }
        return word.isEmpty ? words : words + [word]
    }
}
