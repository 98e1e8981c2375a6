package import AviaryCore
package import AviaryWire

/// The lines of `zoo.cfg` that an ensemble keeps in a node, for all its members.
package struct EnsembleSettings: Hashable, Sendable {
    package static let path = ReservedPath.settings
    package static let acl = ACL.readableByAll
    /// The keys that the node may hold, for messages.
    package static let keyNames =
        "tenant.*, feed.*, acl.inherit, enforceQuota and blockedIdentities"
    static let blockedKey = "blockedIdentities"

    private var values: [String: String] = [:]

    package init() {}

    /// Throws for the first line that a member could not use.
    package init(text: String) throws(ConfigurationError) {
        if let problem = NodeReading(text).problems.first { throw problem }
        self.init(stored: Array(text.utf8))
    }

    /// Keeps invalid keys and values too, so that a command can remove them.
    package init(stored: [UInt8]) {
        let text = String(decoding: stored, as: UTF8.self)
        for case .success(let entry) in PropertiesText.results(of: text) {
            values[entry.key.trimmed] = entry.value.trimmed
        }
    }

    package static func allows(_ key: String) -> Bool {
        key.hasPrefix("tenant.") || key.hasPrefix("feed.")
            || ["acl.inherit", "enforceQuota", blockedKey].contains(key)
    }

    /// Sorted.
    package var keys: [String] { values.keys.sorted() }

    /// Nil removes the key. Nothing is checked until `validate`.
    package subscript(key: String) -> String? {
        get { values[key] }
        set { values[key] = newValue }
    }

    package mutating func removeKeys(withPrefix prefix: String) {
        values = values.filter { !$0.key.hasPrefix(prefix) }
    }

    /// Throws for the first line of `text` that a member could not use. Only the leader can also tell
    /// whether an administrator is blocked, or its file's tenants make too many.
    package func validate() throws(ConfigurationError) {
        let text = text
        guard text.utf8.count <= LiveSettings.maximumNodeBytes else {
            throw ConfigurationError(
                file: "\(Self.path)", line: nil,
                reason: "the settings would take \(text.utf8.count) bytes, and the limit is "
                    + "\(LiveSettings.maximumNodeBytes); remove some with aviary config unset")
        }
        if let problem = NodeReading(text).problems.first { throw problem }
    }

    /// The node's data, sorted by key.
    package var text: String { text(prefix: "") }

    /// The tenants that a member can use, sorted by name.
    package var tenants: [Tenant] { NodeReading(text).configuration.core.tenants }

    /// The paths of `acl.inherit`.
    package var inheritedPaths: [Path] { NodeReading(text).configuration.core.aclInheritance.paths }

    /// Every tenant that these lines of a member's file define. Unlike the node, a file may name a
    /// `digest` identity. `conf` hides its hash, so two tenants may seem to have the same one.
    package var tenantsOfFile: [Tenant] {
        let entries = PropertiesText.results(of: text).compactMap { try? $0.get() }
        let groups = Dictionary(grouping: entries.filter { $0.key.hasPrefix("tenant.") }) {
            $0.key.split(separator: ".").dropLast()
        }
        let tenants = groups.values.flatMap { group in
            var reading = ZooCfgReading(file: "zoo.cfg")
            try? reading.takeTenants(group)
            return reading.configuration.core.tenants
        }
        return tenants.sorted { $0.name < $1.name }
    }

    /// The entries of `blockedIdentities`, such as `sasl:app`.
    package var blockedIdentities: [String] {
        get { ZooCfgReading.items(of: values[Self.blockedKey] ?? "") }
        set { values[Self.blockedKey] = newValue.isEmpty ? nil : newValue.joined(separator: ";") }
    }

    func text(prefix: String) -> String {
        keys.map { ZooCfg.line(prefix + Self.escaped($0), values[$0] ?? "") + "\n" }.joined()
    }

    /// Escapes whatever would end a key or begin a comment.
    private static func escaped(_ key: String) -> String {
        var bytes: [UInt8] = []
        for byte in key.utf8 {
            switch byte {
            case 0...0x20, UInt8(ascii: "="), UInt8(ascii: ":"), UInt8(ascii: "#"),
                UInt8(ascii: "!"), UInt8(ascii: "\\"):
                bytes += ((byte < 0x10 ? "\\u000" : "\\u00") + String(byte, radix: 16)).utf8
            default: bytes.append(byte)
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
