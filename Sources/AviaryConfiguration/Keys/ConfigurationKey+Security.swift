import AviaryCore

/// Client authentication and authorization.
extension ConfigurationKey {
    @KeyList static var security: [ConfigurationKey] {
        ConfigurationKey(
            "skipACL", .exactYes(\.core.skipACL),
            "Whether ACL checks are skipped: only for exactly `yes`.")
        ConfigurationKey(
            "acceptUnresolvedFlags", .boolean(\.acceptsUnresolvedFlags),
            "Whether the server starts although its shell files have [unresolved flags](#jvm-flags-and-javaenv).",
            note: "Aviary's own key.")
        ConfigurationKey(
            "DigestAuthenticationProvider.enabled", .boolean(\.security.digestEnabled),
            "Whether clients can log in with the scheme `digest`.")
        ConfigurationKey(
            "DigestAuthenticationProvider.digestAlg", .digestAlgorithm,
            "The hash of that scheme: `MD5`, `SHA1`, `SHA-256`, `SHA-384`, `SHA-512`, `SHA3-256`, `SHA3-384` or `SHA3-512`.",
            example: "SHA-256")
        ConfigurationKey(
            "DigestAuthenticationProvider.superDigest", .secret(\.security.superDigest),
            "The superuser's name and the hash of its password.",
            example: "super:<base64 of the SHA-1 of super:password>")
        ConfigurationKey(
            "java.security.auth.login.config", .optionalText(\.security.jaasFile),
            "A JAAS file with the users of SASL DIGEST-MD5, or the keytab for Kerberos.",
            example: "/etc/zookeeper/jaas.conf")
        ConfigurationKey(
            "sasl.serverconfig", .text(\.security.jaasSection),
            "The section of that file for clients.")
        ConfigurationKey(
            "sasl.usersFile", .optionalText(\.security.saslUsersFile),
            "A file with the users of SASL DIGEST-MD5, `user:password` a line.",
            example: "/etc/aviary/users", note: "Aviary's own key.")
        ConfigurationKey(
            "SASLAuthenticationProvider.superPassword",
            .secret(\.security.saslSuperPassword),
            "The password of the SASL user `super`.", example: "secret")
        ConfigurationKey(
            "authProvider.*", .family,
            "A class of Apache's that adds a scheme: those of SASL, `x509`, `ensemble`, `digest` and `ip`.",
            example: "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
            note: "Classes of others are ignored with a warning.")
        ConfigurationKey(
            "superUser", .family, "A SASL superuser, who bypasses all ACLs.", example: "super")
        ConfigurationKey(
            "superUser.*", .family, "More of them, as in `superUser.2=admin`.", example: "admin")
        ConfigurationKey(
            "letAnySaslUserDoX", .optionalText(\.security.letAnySaslUserDoX),
            "The SASL id that stands for every SASL user in ACLs.", example: "anyone")
        ConfigurationKey(
            "allowSaslFailedClients", .boolean(\.security.allowSaslFailedClients),
            "Whether a client whose SASL login failed stays connected.")
        ConfigurationKey(
            "sessionRequireClientSASLAuth", .boolean(\.security.sessionRequireClientSASLAuth),
            "Whether a client has to log in by SASL before anything else.")
        ConfigurationKey(
            "enforce.auth.enabled", .boolean(\.security.enforceAuthEnabled),
            "Whether a client has to log in by one of `enforce.auth.schemes`.")
        ConfigurationKey(
            "enforce.auth.schemes", .optionalText(\.security.enforceAuthSchemes),
            "These schemes, comma-separated.", example: "sasl")
        ConfigurationKey(
            "ensembleAuthName", .optionalText(\.security.ensembleAuthName),
            "Names of this ensemble, comma-separated, for the scheme `ensemble`.",
            example: "cluster-a")
        ConfigurationKey(
            "IPAuthenticationProvider.usexforwardedfor",
            .none("clients do not speak HTTP to Aviary", unless: "false"),
            "Whether the scheme `ip` trusts a proxy's header.", default: "false")
        ConfigurationKey(
            "X509AuthenticationProvider.superUser", .optionalText(\.security.x509SuperUser),
            "The superuser, by the name in its certificate.",
            example: "CN=admin,O=orders")
        ConfigurationKey(
            "initialTree.closeRoot", .boolean(\.security.initialTree.closesRoot),
            "Whether a new ensemble lets only that client change `/` and create nodes in it.",
            note: "Aviary's own key.")
        ConfigurationKey(
            "initialTree.subtrees", .optionalText(\.security.initialTree.subtreesText),
            "Top-level nodes of such an ensemble, each private to one certificate, with semicolons.",
            example: "/app:CN=app,O=orders", note: "Aviary's own key.")
        ConfigurationKey(
            "initialTree.saslOwners", .optionalText(\.security.initialTree.saslOwnersText),
            "The SASL users, comma-separated, who alone may use `/` in a new ensemble.",
            example: "alice,bob", note: "Aviary's own key.")
        ConfigurationKey(
            "acl.inherit", .optionalText(\.security.aclInheritText),
            "Paths, comma-separated, below which a node that is created with the default ACL [gets its parent's](tenants.md#inherit-acls).",
            example: "/", note: "Aviary's own key.")
        ConfigurationKey(
            SessionSecretKeys.fileKey, .optionalText(\.security.sessionSecret.file),
            "A file with the secret that [protects sessions](tenants.md#protect-the-sessions-of-a-running-ensemble); the same on all members.",
            example: "/etc/aviary/session-secret", note: "Aviary's own key.")
        ConfigurationKey(
            SessionSecretKeys.stepKey,
            .oneOf(
                \.security.sessionSecret.stepText, SessionPasswords.Step.allCases.map(\.rawValue)),
            "Whether the server only accepts passwords from that secret, also issues them, or requires them: `accept`, `issue` or `require`.",
            example: "accept", note: "Aviary's own key.")
        ConfigurationKey(
            SessionSecretKeys.otherFileKey, .optionalText(\.security.sessionSecret.otherFile),
            "A second secret, whose passwords are only accepted, to [replace the first](tenants.md#replace-the-secret).",
            example: "/etc/aviary/session-secret-2", note: "Aviary's own key.")
        ConfigurationKey(
            "administrators", .family,
            "The [administrators](access.md) besides the superusers: `digest`, `sasl` or `x509` identities, with semicolons.",
            example: "sasl:ops;x509:CN=ops,O=orders", note: "Aviary's own key.")
        ConfigurationKey(
            EnsembleSettings.blockedKey, .family,
            "Identities whose [connections are closed and refused](#settings-of-the-ensemble), written like `administrators`.",
            example: "sasl:old;x509:CN=old,O=orders", note: "Aviary's own key.")
        ConfigurationKey(
            "feed.*", .family,
            "An `identity` that may [follow the changes](changes.md#access) under a `path`.",
            example: "/app", note: "Aviary's own keys."
        ).with(
            wildcard: "NAME.FIELD", example: "app.path", companion: "feed.app.identity=x509:CN=app")
        ConfigurationKey(
            "enableEagerACLCheck", .none("the leader checks every write", unless: "false"),
            "Whether a server checks ACLs before it forwards a write.", default: "false")
    }
}
