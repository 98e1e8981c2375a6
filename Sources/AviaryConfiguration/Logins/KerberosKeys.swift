/// The Kerberos settings. They have an effect only if the JAAS file has a `Krb5LoginModule`.
package struct KerberosKeys: Sendable, Hashable {
    /// The path of `krb5.conf` (`java.security.krb5.conf`); nil selects the system's file.
    package var configurationFile: String?
    /// `requireKerberosConfig`.
    package var requiresDefaultRealm = false
    /// `security.auth_to_local`.
    package var rules = "DEFAULT"
    package var removesHost = false
    package var removesRealm = false

    /// The service principal that members request tickets for.
    package var memberPrincipal = "zkquorum/localhost"
    package var canonicalizesHostNames = false
    package var requiresSameService = true
    package var allowsUnlistedHosts = false

    package init() {}
}
