import AviarySystem
import AviaryWire

/// The `Krb5LoginModule` of a JAAS section. Options that only concern Java's own Kerberos, such as
/// `storeKey`, `isInitiator` and `renewTGT`, are accepted and ignored.
package struct KerberosLogin: Hashable, Sendable {
    package static let module = "com.sun.security.auth.module.Krb5LoginModule"

    package let principal: String?
    package let usesKeytab: Bool
    package let keytab: String
    package let usesTicketCache: Bool
    /// The ticket cache; nil selects the default cache, which `kinit` uses.
    package let ticketCache: String?
    private let section: String
    private let file: String

    /// Returns nil if the section does not exist or has no Kerberos module.
    ///
    /// - Parameter properties: the values for `${name}`.
    package init?(
        section: String, jaas text: String, file: String, properties: [String: String]
    ) throws(ConfigurationError) {
        let modules = try LoginModule.all(in: section, jaas: text, file: file)
        guard let module = modules?.first(where: { $0.name == Self.module }) else { return nil }
        func option(_ name: String) throws(ConfigurationError) -> String? {
            guard let value = module.options.last(where: { $0.name == name })?.value else {
                return nil
            }
            return try LoginModule.expand(value, properties, section: section, file: file)
        }
        (self.section, self.file) = (section, file)
        principal = try option("principal")
        usesKeytab = try option("useKeyTab")?.lowercased() == "true"
        keytab = Self.path(try option("keyTab") ?? Environment["KRB5_KTNAME"] ?? "/etc/krb5.keytab")
        usesTicketCache = try option("useTicketCache")?.lowercased() == "true"
        ticketCache = try option("ticketCache")
        guard usesKeytab || usesTicketCache else {
            throw error(
                "has neither a keytab nor a ticket cache; add useKeyTab=true keyTab=\"PATH\", or "
                    + "useTicketCache=true")
        }
    }

    /// The `-D` properties in the environment variables with JVM flags.
    package static func properties(from variables: [String]) -> [String: String] {
        Dictionary(variables.flatMap { JavaOptions.properties(in: Environment[$0] ?? "") }) { $1 }
    }

    /// Whether tickets come from the keytab. If both a keytab and a ticket cache are configured,
    /// the keytab wins if it exists, because its tickets can be renewed.
    package var prefersKeytab: Bool {
        usesKeytab && (!usesTicketCache || Files.exists(keytab))
    }

    /// - Parameter reason: the rest of the error message, which starts with the section's name.
    package func error(_ reason: String) -> ConfigurationError {
        ConfigurationError(file: file, line: nil, reason: "section \(section) \(reason)".onOneLine)
    }

    /// Strips a URL-style prefix from a path, because Java also accepts URLs.
    private static func path(_ text: String) -> String {
        for prefix in ["file://", "file:", "FILE:", "WRFILE:"] where text.hasPrefix(prefix) {
            return String(text.dropFirst(prefix.count))
        }
        return text
    }
}
