import AviaryConfiguration
import AviaryDigests
import AviarySystem
import AviaryTLS

/// Translates an Apache server's settings into Aviary's.
struct MigrationPlan {
    static let jaasKey = "java.security.auth.login.config"
    /// Properties with which Java itself restricts who is admitted.
    private static let javaProtections = [
        "java.security.manager", "java.security.properties", "com.sun.net.ssl.checkRevocation",
        "jdk.tls.server.protocols", "jdk.tls.server.cipherSuites", "jdk.tls.disabledAlgorithms",
    ]

    /// With absolute paths to Apache's files.
    private(set) var settings: [String: String] = [:]
    /// The Java properties that are not settings.
    private(set) var properties: [String: String]
    var report = MigrationReport()
    let commandLine: JavaCommandLine

    /// - Parameter changes: the operator's settings. An empty value removes a key or a Java property.
    init(_ commandLine: JavaCommandLine, changes: [String: String]) throws(ConfigurationError) {
        self.commandLine = commandLine
        properties = commandLine.properties.filter {
            !JavaCommandLine.isSetting($0.key) && changes[$0.key] != ""
        }
        let (applied, ignored) = try commandLine.settings()
        for key in ignored {
            report.add(.lost, key, "Apache ignores it where it is written, so it is left out")
        }
        for (key, value) in applied.merging(changes, uniquingKeysWith: { $1 }).sorted(by: <) {
            if changes[key] == "" {
                report.add(.lost, key, "removed with --set")
            } else {
                take(key, value)
            }
        }
        reviewJava()
    }

    /// Whether the key names a file that is copied.
    static func namesFile(_ key: String) -> Bool {
        [jaasKey, "dynamicConfigFile", "sasl.usersFile"].contains(key)
            || ["Store.location", "Store.keyLocation", "Store.passwordPath", ".crlFile"].contains(
                where: key.hasSuffix)
    }

    static func text(of settings: [String: String]) -> String {
        settings.sorted(by: <).map { ZooCfg.line($0, $1) + "\n" }.joined()
    }

    /// Reads the settings and their key stores as a server would. Nil after an error.
    mutating func validate(checkLogins: (ServerConfiguration) throws(LaunchError) -> Void)
        -> ServerConfiguration?
    {
        let subject = "the configuration"
        do {
            var (configuration, warnings) = try ZooCfg.parse(
                Self.text(of: settings), file: subject, flags: JVMFlags(properties: properties),
                exists: Files.exists
            ) { path throws(TextFileError) in try readTextFile(path) }
            for warning in warnings where warning.file == subject {
                report.add(.differs, warning.key, warning.message)
            }
            configuration.security.javaProperties = .init(commandLine.properties)
            try checkLogins(configuration)
            let encryption = configuration.encryption
            for side in TLSSide.zooKeeper
            where side == .clients ? encryption.isUsedByClients : encryption.isUsedByMembers {
                _ = try TLSContext(
                    configuration.tlsSettings(side, exists: Files.exists), as: [.server])
            }
            return configuration
        } catch let error as ConfigurationError {
            report.add(.errors, error.file, error.reason)
        } catch {
            report.add(.errors, subject, (error as? LaunchError)?.message ?? "\(error)")
        }
        return nil
    }

    private mutating func take(_ key: String, _ value: String) {
        switch ConfigurationKey.named(key)?.use {
        case nil:
            report.add(.lost, key, "is not a setting of ZooKeeper 3.9, unless a plug-in reads it")
        case .silent?: break
        case .none(let reason, let harmless)?:
            if harmless != value.lowercased() { report.add(.lost, key, "has no effect: \(reason)") }
        case .refused(let reason, let harmless)?:
            if harmless != value.lowercased() { report.add(.errors, key, reason) }
        case .family?
        where key.hasPrefix("authProvider.")
            && SecurityConfiguration.Provider(rawValue: value) == nil:
            report.add(.errors, key, "\(value) is a Java plug-in that decides who is admitted")
        case .setting? where key == "skipACL" && value != "yes": break
        case .setting?
        where key == "metricsProvider.className" && !value.hasPrefix("org.apache.zookeeper."):
            report.add(.lost, key, "\(value) is a Java plug-in")
        case .setting?, .family?:
            let isPath =
                Self.namesFile(key)
                || ["dataDir", "dataLogDir", "java.security.krb5.conf"].contains(key)
            let path = key == Self.jaasKey ? LoginModule.path(ofFile: value) : value
            let kept = isPath && !value.isEmpty ? commandLine.absolute(path) : value
            settings[key] = kept
            report.add(.carried, key, SecretSetting.matches(key) ? SecretSetting.placeholder : kept)
        }
    }

    private mutating func reviewJava() {
        for name in Self.javaProtections
        where !["false", "allow", "disallow"].contains(properties[name] ?? "false") {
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
