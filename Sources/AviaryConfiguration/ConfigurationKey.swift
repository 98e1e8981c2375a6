/// A key that a `zoo.cfg` may have, and what Aviary does with it: a row of docs/configuration.md.
///
/// A new key is a row in one of the lists in `Keys/`, and the field that its value goes to.
package struct ConfigurationKey: Sendable {
    package enum Use: Sendable {
        case setting(Setting)
        /// Nothing, unless the value asks for what Aviary does anyway. The reason completes
        /// "has no effect: ".
        case none(String, unless: String? = nil)
        /// Nothing that anybody has to know.
        case silent
        /// The server does not start, unless the value asks for what Aviary does anyway. The reason
        /// reads on from the key and its value.
        case refused(String, unless: String? = nil)
        /// One key of a family, such as `server.1`; read by a part of its own.
        case family
    }

    /// The end `.*` stands for all keys that begin with what is before the star.
    package let name: String
    package let use: Use
    /// What the key is for, in a sentence of the manual.
    package let meaning: String
    /// What stands in the manual's column of defaults; nil: the setting's own.
    let defaultText: String?
    /// A value to show to an operator who gave none; nil: the default, or none is fine.
    let example: String?
    /// Where Aviary differs from Apache, for the manual.
    let note: String?
    /// What stands for the star of a family: in the manual, and in an example.
    var wildcard = (pattern: "N", example: "1")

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

    func with(wildcard pattern: String, example: String) -> Self {
        var key = self
        key.wildcard = (pattern, example)
        return key
    }
}

/// Lets a list of keys be written one a line, each of which the compiler can look at by itself.
@resultBuilder
enum KeyList {
    static func buildBlock(_ keys: ConfigurationKey...) -> [ConfigurationKey] { keys }
}

extension ConfigurationKey {
    /// The lists of the manual.
    package static let sections: [(title: String, keys: [ConfigurationKey])] = [
        ("Data and disk", files), ("Clients", clients), ("Limits and throttles", limits),
        ("Nodes", nodes), ("The ensemble", ensemble), ("Elections and synchronization", quorum),
        ("Who may do what", security), ("TLS and SASL between members", encryption),
        ("Kerberos", kerberos + memberKerberos),
        ("Admin server, metrics and audit log", monitoring + metricsEncryption),
        ("Tuning of parts that Aviary does not have", tuning),
    ]

    private static let byName = Dictionary(
        uniqueKeysWithValues: sections.flatMap(\.keys).map { ($0.name, $0) })
    private static let families = byName.keys.filter { $0.hasSuffix("*") }

    /// The row for a key as it stands in a file, with or without Java's prefix `zookeeper.`.
    package static func named(_ key: String) -> ConfigurationKey? {
        if let found = byName[key] { return found }
        let family = families.first { key.hasPrefix($0.dropLast()) }
        return family.flatMap { byName[$0] }
    }

    /// The key's name without the prefix of Java's properties, and without what Apache calls it
    /// elsewhere.
    package static func canonicalName(of key: String) -> String {
        let prefix = "zookeeper."
        let name = key.hasPrefix(prefix) ? String(key.dropFirst(prefix.count)) : key
        if name == "observer.syncEnabled" { return "syncEnabled" }
        return named(name) == nil ? key : name
    }

    /// The key that `name` is but for its case.
    static func name(meantBy name: String) -> String? {
        let name = canonicalName(of: name).lowercased()
        return byName.keys.first { $0.lowercased() == name }
    }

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
