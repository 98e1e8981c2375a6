/// Turns the principal of a client into the name of its `sasl` identity.
///
/// Source: SaslServerCallbackHandler.handleAuthorizeCallback, ZooKeeper 3.9.5.
package struct KerberosNames: Sendable {
    private let keys: KerberosKeys
    private let rules: AuthToLocalRules
    private let defaultRealm: String?

    package init(_ keys: KerberosKeys, defaultRealm: String?) throws(AuthToLocalRules.ParseError) {
        self.keys = keys
        self.defaultRealm = defaultRealm
        rules = try AuthToLocalRules(keys.rules)
    }

    /// The identity's name; nil for a principal with more than two components. If no rule applies,
    /// the name is the full principal.
    package func name(of text: String) -> String? {
        guard let principal = KerberosPrincipal(text) else { return nil }
        guard var name = rules.shortName(of: principal, defaultRealm: defaultRealm) else {
            return text
        }
        if let host = principal.host, !keys.removesHost { name += "/\(host)" }
        if let realm = principal.realm, !keys.removesRealm { name += "@\(realm)" }
        return name
    }
}
