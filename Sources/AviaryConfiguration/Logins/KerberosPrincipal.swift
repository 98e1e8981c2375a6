/// A Kerberos name with one or two components: `alice@REALM` or `service/host@REALM`.
///
/// Source: KerberosName, ZooKeeper 3.9.5.
package struct KerberosPrincipal: Hashable, Sendable {
    /// The user or the service.
    package let name: String
    package let host: String?
    package let realm: String?

    /// Parses a principal. Returns nil if it has more than two components, or more than one realm.
    package init?(_ text: String) {
        let parts = text.unicodeScalars.split(separator: "@", omittingEmptySubsequences: false)
        let components = parts[0].split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count <= 2, components.count <= 2,
            !parts.dropFirst().joined().contains("/")
        else { return nil }
        name = String(components[0])
        host = components.dropFirst().first.map(String.init)
        realm = parts.dropFirst().first.map(String.init)
    }
}
