/// Kerberos, for clients and between members.
extension ConfigurationKey {
    @KeyList static var kerberos: [ConfigurationKey] {
        ConfigurationKey(
            "java.security.krb5.conf", .optionalText(\.security.kerberos.configurationFile),
            "The path of `krb5.conf`.", default: "`KRB5_CONFIG`, or the system's",
            example: "/etc/krb5.conf")
        ConfigurationKey(
            "requireKerberosConfig", .boolean(\.security.kerberos.requiresDefaultRealm),
            "Whether a server with Kerberos refuses to start without a default realm.")
        ConfigurationKey(
            "security.auth_to_local", .text(\.security.kerberos.rules),
            "Rules that turn a client's principal into a short name.",
            note: "Checked at startup.")
        ConfigurationKey(
            "kerberos.removeHostFromPrincipal", .boolean(\.security.kerberos.removesHost),
            "Whether identities omit the principal's `/host`.")
        ConfigurationKey(
            "kerberos.removeRealmFromPrincipal", .boolean(\.security.kerberos.removesRealm),
            "Whether identities omit the principal's `@REALM`.")
        ConfigurationKey(
            "kerberos.*", .none("tickets are renewed at half their lifetime"),
            "How often tickets are renewed: `kerberos.minReLoginTimeMs`.")
        ConfigurationKey(
            "kinit", .none("Aviary runs no kinit; use a keytab"),
            "The program that renews tickets.")
    }

    @KeyList static var memberKerberos: [ConfigurationKey] {
        ConfigurationKey(
            "quorum.auth.kerberos.servicePrincipal", .text(\.security.kerberos.memberPrincipal),
            "The members' principal. `_HOST` stands for the host in a member's `server.N` line.")
        ConfigurationKey(
            "kerberos.canonicalizeHostNames",
            .boolean(\.security.kerberos.canonicalizesHostNames),
            "Whether `_HOST` in members' principals is the host's reverse DNS name.")
        ConfigurationKey(
            "quorum.auth.kerberos.requireSameService",
            .boolean(\.security.kerberos.requiresSameService),
            "Whether a member needs the service and realm of this server's `QuorumServer` or "
                + "`QuorumLearner` principal.",
            note: "Aviary's own key.")
        ConfigurationKey(
            "quorum.auth.kerberos.allowUnlistedHosts",
            .boolean(\.security.kerberos.allowsUnlistedHosts),
            "Whether servers without a `server.N` line may connect, if their principal has this server's service and realm.",
            note: "Aviary's own key.")
    }
}
