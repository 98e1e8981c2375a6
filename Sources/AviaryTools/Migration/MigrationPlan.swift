import AviaryConfiguration
import AviaryDigests
import AviarySystem

/// Translates an Apache server's settings into Aviary's.
struct MigrationPlan {
    static let jaasKey = "java.security.auth.login.config"
    static let dataKeys = ["dataDir", "dataLogDir"]
    static let ipv4Key = "listenOnIPv4Only"
    static let subject = "the configuration"
    private static let ipv4Property = "java.net.preferIPv4Stack"
    /// Properties with which Java itself restricts who is admitted.
    private static let javaProtections = [
        "java.security.manager", "java.security.properties", "com.sun.net.ssl.checkRevocation",
        "jdk.tls.server.protocols", "jdk.tls.server.cipherSuites", "jdk.tls.disabledAlgorithms",
    ]

    /// With absolute paths to Apache's files.
    var settings: [String: String] = [:]
    /// The Java properties that are not settings.
    private(set) var properties: [String: String]
    var report = MigrationReport()
    let commandLine: JavaCommandLine
    let changes: [String: String]
    /// Where the data is now, for each of `dataKeys` that the operator has changed.
    private(set) var formerDirectories: [String: String] = [:]
    private var unknownKeys: [String] = []

    /// - Parameter changes: the operator's settings. An empty value removes a key or a Java property.
    init(_ commandLine: JavaCommandLine, changes: [String: String]) throws(ConfigurationError) {
        (self.commandLine, self.changes) = (commandLine, changes)
        properties = commandLine.properties.filter {
            !JavaCommandLine.isSetting($0.key) && changes[$0.key] != ""
        }
        let (applied, ignored) = try commandLine.settings()
        for key in ignored {
            reportIgnored(key, "Apache ignores it where it is written")
        }
        for (key, value) in applied.merging(changes, uniquingKeysWith: { $1 }).sorted(by: <) {
            if changes[key] == "" {
                report.add(.lost, key, "removed with --set")
            } else if changes[key] == nil, ConfigurationKey.named(key)?.isOwn == true {
                reportIgnored(key, "Apache does not know it")
            } else {
                take(key, value)
            }
        }
        for key in Self.dataKeys where changes[key] != nil && settings["dataDir"] != nil {
            let former = (applied[key] ?? applied["dataDir"]).map(commandLine.absolute)
            if let former, Files.exists("\(former)/version-2") { formerDirectories[key] = former }
        }
        if settings["clientPort"] == "0", changes["clientPort"] == nil {
            (settings["clientPort"], settings["clientPortAddress"]) = (nil, nil)
            report.add(
                .lost, "clientPort", "0 would open a random plaintext port, so it is left out")
        }
        reportUnknownKeys()
        reviewJava()
    }

    private mutating func reportUnknownKeys() {
        // The validation reports why the settings cannot be parsed.
        let configuration = try? parse(settings).0
        for key in unknownKeys {
            let finding = "is not a setting of ZooKeeper \(AviaryVersion.compatible)"
            if configuration?.mustNotIgnore(key) == true {
                report.add(.errors, key, "\(finding), and may decide who is admitted")
            } else {
                report.add(.lost, key, "\(finding), unless a plug-in reads it")
            }
        }
    }

    /// Whether the key names a file that is copied.
    static func namesFile(_ key: String) -> Bool {
        [jaasKey, "dynamicConfigFile", "sasl.usersFile"].contains(key)
            || [SessionSecretKeys.fileKey, SessionSecretKeys.otherFileKey].contains(key)
            || ["Store.location", "Store.keyLocation", "Store.passwordPath", ".crlFile"].contains(
                where: key.hasSuffix)
    }

    static func text(of settings: [String: String]) -> String {
        settings.sorted(by: <).map { ZooCfg.line($0, $1) + "\n" }.joined()
    }

    /// The settings with Apache's own files.
    func apacheConfiguration() throws(ConfigurationError) -> ServerConfiguration {
        var configuration = try parse(settings).0
        configuration.security.javaProperties = .init(commandLine.properties)
        return configuration
    }

    /// The data directories of the result are those that have the data now.
    func parse(_ settings: [String: String]) throws(ConfigurationError) -> (
        ServerConfiguration, warnings: [ConfigurationWarning]
    ) {
        try ZooCfg.parse(
            Self.text(of: settings.merging(formerDirectories) { $1 }), file: Self.subject,
            flags: JVMFlags(properties: properties), exists: Files.exists
        ) { path throws(TextFileError) in try readTextFile(path) }
    }

    /// Sets a key, unless the operator has decided about it.
    mutating func propose(_ key: String, _ value: String) {
        if changes[key] == nil { settings[key] = value }
    }

    mutating func reportIgnored(_ key: String, _ reason: String) {
        let name = ConfigurationKey.canonicalName(of: key)
        if changes[name] != nil { return }
        let warning = ConfigurationKey.protects(name) ? "was NEVER ENFORCED: " : ""
        let advice =
            ConfigurationKey.named(name) == nil ? "" : "; to apply it, pass --set \(name)=VALUE"
        report.add(.lost, key, "\(warning)\(reason), so it is left out\(advice)")
    }

    mutating func reportSettings() {
        for (key, value) in settings.sorted(by: <) {
            report.add(
                .carried, key, SecretSetting.matches(key) ? SecretSetting.placeholder : value)
        }
    }

    private mutating func take(_ key: String, _ value: String) {
        switch ConfigurationKey.named(key)?.use {
        case nil where key == "requireClientAuthScheme":
            report.add(
                .lost, key,
                "was NEVER ENFORCED: no release knows it, so it refuses no anonymous client; the key for that is sessionRequireClientSASLAuth=true"
            )
        case nil: unknownKeys.append(key)
        case .silent?: report.add(.lost, key, "is not needed")
        case .none? where key.hasPrefix(TLSSide.metrics.prefix): unknownKeys.append(key)
        case .none(let reason, let harmless)?:
            if harmless != value.lowercased() { report.add(.lost, key, "has no effect: \(reason)") }
        case .refused(let reason, let harmless)?:
            if harmless != value.lowercased() { report.add(.errors, key, reason) }
        case .family?
        where key.hasPrefix("authProvider.")
            && SecurityConfiguration.Provider(rawValue: value) == nil:
            report.add(.errors, key, "\(value) is a Java plug-in that decides who is admitted")
        case .setting? where key == "skipACL" && value != "yes":
            report.add(.lost, key, "has no effect unless it is exactly yes")
        case .setting?
        where key == "metricsProvider.className" && !value.hasPrefix("org.apache.zookeeper."):
            report.add(.lost, key, "\(value) is a Java plug-in")
        case .setting?, .family?:
            let isPath =
                Self.namesFile(key)
                || ["dataDir", "dataLogDir", "java.security.krb5.conf"].contains(key)
            let path = key == Self.jaasKey ? LoginModule.path(ofFile: value) : value
            settings[key] = isPath && !value.isEmpty ? commandLine.absolute(path) : value
        }
    }

    private func isProtection(_ name: String, _ value: String) -> Bool {
        guard Self.javaProtections.contains(name) else { return false }
        if name == "java.security.properties",
            let text = try? readTextFile(
                commandLine.absolute(LoginModule.path(ofFile: value)), mayBeLatin1: true),
            let keys = try? ZooCfg.values(of: text, file: value).keys
        {
            return !keys.allSatisfy { $0.hasPrefix("networkaddress.cache.") }
        }
        return !["false", "allow", "disallow"].contains(value)
    }

    private mutating func reviewJava() {
        if properties[Self.ipv4Property]?.lowercased() == "true" { propose(Self.ipv4Key, "true") }
        for (name, value) in properties.sorted(by: <) where name != Self.ipv4Property {
            guard isProtection(name, value) else {
                if ConfigurationKey.named(ConfigurationKey.canonicalName(of: name))?.setting != nil
                {
                    reportIgnored(name, "Apache ignores it as a flag")
                } else {
                    report.add(.lost, name, "is a Java property")
                }
                continue
            }
            report.add(
                .errors, name,
                "is a protection that Java provides; for TLS, use ssl.enabledProtocols, ssl.ciphersuites or ssl.crlFile"
            )
        }
        let port = properties["com.sun.management.jmxremote.port"].map { " on port \($0)" } ?? ""
        report.add(.lost, "JMX" + port, "monitor /metrics or mntr instead")
        for option in commandLine.options
        where ["-javaagent:", "-agentlib:", "-agentpath:"].contains(where: option.hasPrefix) {
            // An agent's arguments may have a password.
            report.add(.lost, String(option.prefix { $0 != "=" }), "is a Java agent")
        }
        report.add(.lost, "logging configuration", "Aviary logs to standard error")
    }
}
