/// A `zoo.cfg` key, and how Aviary handles it. Each key is a row of docs/configuration.md.
///
/// To add a key, add a row to one of the lists in `Keys/`, and a field for its value.
package struct ConfigurationKey: Sendable {
    package enum Use: Sendable {
        case setting(Setting)
        /// Ignored with a warning. There is no warning for the value `unless`, which describes what
        /// Aviary always does. The reason is printed after "has no effect: ".
        case none(String, unless: String? = nil)
        /// Ignored silently.
        case silent
        /// Prevents startup. Only the value `unless` is accepted, because it describes what Aviary
        /// always does. The reason is printed after the key and its value.
        case refused(String, unless: String? = nil)
        /// A family of keys, such as `server.1`, that is parsed separately.
        case family
    }

    /// A trailing `.*` matches all keys with that prefix.
    package let name: String
    package let use: Use
    /// The key's description in the manual.
    package let meaning: String
    /// The default shown in the manual; nil for the setting's actual default.
    let defaultText: String?
    /// An example value for messages; nil to use the default, or if no example is needed.
    let example: String?
    /// A note for the manual on how Aviary differs from Apache.
    let note: String?
    /// The text that replaces a family's `*` in the manual and in examples.
    var wildcard = (pattern: "N", example: "1")
    /// A whole line that a family's example needs beside it.
    var companionExample: String?

    init(
        _ name: String, _ setting: Setting, _ meaning: String, default defaultText: String? = nil,
        example: String? = nil, note: String? = nil
    ) {
        self.init(
            name, .setting(setting), meaning, default: defaultText, example: example, note: note)
    }

    init(
        _ name: String, _ use: Use, _ meaning: String, default defaultText: String? = nil,
        example: String? = nil, note: String? = nil
    ) {
        self.name = name
        self.use = use
        self.meaning = meaning
        self.defaultText = defaultText
        self.example = example
        self.note = note
    }

    func with(wildcard pattern: String, example: String, companion: String? = nil) -> Self {
        var key = self
        key.wildcard = (pattern, example)
        key.companionExample = companion
        return key
    }
}

/// Lets keys be listed one per line, so that the compiler type-checks each separately.
@resultBuilder
enum KeyList {
    static func buildBlock(_ keys: ConfigurationKey...) -> [ConfigurationKey] { keys }
}

extension ConfigurationKey {
    /// The sections of the manual.
    package static let sections: [(title: String, keys: [ConfigurationKey])] = [
        ("Data and disk", files), ("Clients", clients), ("Limits and throttles", limits),
        ("Nodes", nodes), ("The ensemble", ensemble), ("Elections and synchronization", quorum),
        ("Who may do what", security), ("TLS for clients", clientEncryption),
        ("TLS and SASL between members", memberEncryption),
        ("Kerberos", kerberos + memberKerberos),
        ("Admin server, metrics and audit log", monitoring + metricsEncryption),
        ("Tuning of parts that Aviary does not have", tuning),
    ]

    private static let byName = Dictionary(
        uniqueKeysWithValues: sections.flatMap(\.keys).map { ($0.name, $0) })
    private static let families = byName.keys.filter { $0.hasSuffix("*") }

    /// The row for a key name, matched exactly or by family.
    package static func named(_ key: String) -> ConfigurationKey? {
        if let found = byName[key] { return found }
        let family = families.first { key.hasPrefix($0.dropLast()) }
        return family.flatMap { byName[$0] }
    }

    /// The key's name without the `zookeeper.` prefix, and with Apache's aliases resolved.
    package static func canonicalName(of key: String) -> String {
        let prefix = "zookeeper."
        let name = key.hasPrefix(prefix) ? String(key.dropFirst(prefix.count)) : key
        if name == "observer.syncEnabled" { return "syncEnabled" }
        return named(name) == nil ? key : name
    }

    /// Whether this is a security key: ignoring it could grant unauthorized access. `skipACL` is
    /// not one, because ignoring it only makes the server stricter.
    package static func protects(_ key: String) -> Bool {
        let name = named(canonicalName(of: key))?.name ?? ""
        return name != "skipACL" && protective.contains(name)
    }

    /// Whether a setting may admit or expose more than a server does without it.
    static func mayWeaken(_ key: String, value: String) -> Bool {
        let name = canonicalName(of: key)
        if let strict = strictValues[name] { return value.lowercased() != strict }
        if name.hasPrefix("authProvider.") || name == "enforce.auth.schemes"
            || name.hasPrefix("java.security.")
        {
            return false
        }
        let exposing = [
            "4lw.", "admin.", "metricsProvider.", "readonlymode.", "snapshot.trust.",
            "networkBackup.",
        ]
        return protects(name) || exposing.contains(where: name.hasPrefix)
    }

    private static let strictValues = [
        "skipACL": "no", "sessionRequireClientSASLAuth": "true", "enforce.auth.enabled": "true",
        "audit.enable": "true", "DigestAuthenticationProvider.enabled": "false",
        "allowSaslFailedClients": "false", "client.portUnification": "false",
        "admin.enableServer": "false", AdminConfiguration.NodeAccess.key: "closed",
    ]

    private static let protective = Set(
        (security + clientEncryption + memberEncryption + kerberos + memberKerberos
            + metricsEncryption).map(\.name)
            + [
                "admin.forceHttps", "admin.needClientAuth", "admin.serverAddress", "audit.enable",
                AdminConfiguration.NodeAccess.key,
            ])

    /// The key that matches `name` if case is ignored.
    static func name(meantBy name: String) -> String? {
        let name = canonicalName(of: name).lowercased()
        return byName.keys.first { $0.lowercased() == name }
    }

    /// Whether no release of Apache's server has this key.
    package var isOwn: Bool { note?.contains("Aviary's own") == true }

    package var setting: Setting? {
        if case .setting(let setting) = use { setting } else { nil }
    }

    /// An example of a value, for a message or a list.
    var exampleValue: String? {
        if let example { return example }
        guard let text = setting?.text(in: .default), !text.isEmpty else { return nil }
        return text
    }
}
