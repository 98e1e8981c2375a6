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
    /// Nil selects the cache of `kinit`.
    package let ticketCache: String?
    private let section: String
    private let file: String

    /// Nil if there is no such section, or it has no such module.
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
            return try Self.expand(value, properties) { missing in
                ConfigurationError(
                    file: file, line: nil,
                    reason: "section \(section) uses ${\(missing)}, which is not set; add "
                        + "-D\(missing)=VALUE to the JVM flags, or write the value in its place")
            }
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

    /// Java's system properties, as far as JAAS files use them.
    ///
    /// - Parameter variables: the environment variables with JVM flags.
    package static func properties(from variables: [String]) -> [String: String] {
        var properties = ["/": "/", "file.separator": "/"]
        properties["user.home"] = Environment["HOME"]
        properties["user.name"] = Environment.userName
        for flags in variables.compactMap({ Environment[$0] }) {
            for (name, value) in JavaOptions.properties(in: flags) { properties[name] = value }
        }
        return properties
    }

    /// Whether tickets come from the keytab. With both sources, a keytab that exists wins, because
    /// its tickets can be renewed.
    package var prefersKeytab: Bool {
        usesKeytab && (!usesTicketCache || Files.exists(keytab))
    }

    /// - Parameter reason: continues a sentence that starts with the section's name.
    package func error(_ reason: String) -> ConfigurationError {
        ConfigurationError(file: file, line: nil, reason: "section \(section) \(reason)".onOneLine)
    }

    /// Java also takes URLs.
    private static func path(_ text: String) -> String {
        for prefix in ["file://", "file:", "FILE:", "WRFILE:"] where text.hasPrefix(prefix) {
            return String(text.dropFirst(prefix.count))
        }
        return text
    }

    private static func expand(
        _ value: String, _ properties: [String: String], missing: (String) -> ConfigurationError
    ) throws(ConfigurationError) -> String {
        var (expanded, rest) = ("", value[...])
        while let start = rest.firstRange(of: "${"),
            let end = rest[start.upperBound...].firstIndex(of: "}")
        {
            let name = String(rest[start.upperBound..<end])
            guard let replacement = properties[name] else { throw missing(name.onOneLine) }
            expanded += rest[..<start.lowerBound] + replacement
            rest = rest[end...].dropFirst()
        }
        return expanded + rest
    }
}
