import AviaryCore

/// Client authentication and authorization.
extension ConfigurationKey {
    @KeyList static var security: [ConfigurationKey] {
        ConfigurationKey(
            "skipACL", .exactYes(\.core.skipACL),
            "`yes`, in lower case, turns ACL checks off.")
        ConfigurationKey(
            "acceptUnresolvedFlags", .boolean(\.acceptsUnresolvedFlags),
            "Whether the server starts although its shell files have [unresolved flags](#jvm-flags-and-javaenv).",
            note: "Aviary's own key.")
        ConfigurationKey(
            "DigestAuthenticationProvider.enabled", .boolean(\.security.digestEnabled),
            "Whether clients can authenticate with the scheme `digest`.")
        ConfigurationKey(
            "DigestAuthenticationProvider.digestAlg", .digestAlgorithm,
            "The hash for `digest` passwords: `MD5`, `SHA1`, `SHA-256`, `SHA-384`, `SHA-512`, `SHA3-256`, `SHA3-384` or `SHA3-512`.",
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
            "The JAAS section that authenticates clients.")
        ConfigurationKey(
            "sasl.usersFile", .optionalText(\.security.saslUsersFile),
            "A file of SASL DIGEST-MD5 users, one `user:password` per line.",
            example: "/etc/aviary/users", note: "Aviary's own key.")
        ConfigurationKey(
            "SASLAuthenticationProvider.superPassword",
            .secret(\.security.saslSuperPassword),
            "The password of the SASL user `super`.", example: "secret")
        ConfigurationKey(
            "authProvider.*", .family,
            "Apache's Java class for an authentication scheme: SASL, `x509`, `ensemble`, `digest` or `ip`.",
            example: "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
            note: "Other classes are ignored with a warning.")
        ConfigurationKey(
            "superUser", .family, "A SASL superuser, who bypasses all ACLs.", example: "super")
        ConfigurationKey(
            "superUser.*", .family, "Further SASL superusers, as in `superUser.2=admin`.",
            example: "admin")
        ConfigurationKey(
            "letAnySaslUserDoX", .optionalText(\.security.letAnySaslUserDoX),
            "The SASL id that stands for every SASL user in ACLs.", example: "anyone")
        ConfigurationKey(
            "allowSaslFailedClients", .boolean(\.security.allowSaslFailedClients),
            "Whether a client stays connected after failing SASL authentication.")
        ConfigurationKey(
            "sessionRequireClientSASLAuth", .boolean(\.security.sessionRequireClientSASLAuth),
            "Whether clients must first authenticate with SASL.")
        ConfigurationKey(
            "enforce.auth.enabled", .boolean(\.security.enforceAuthEnabled),
            "Whether clients must authenticate with one of `enforce.auth.schemes`.")
        ConfigurationKey(
            "enforce.auth.schemes", .optionalText(\.security.enforceAuthSchemes),
            "The schemes that satisfy `enforce.auth.enabled`, comma-separated.", example: "sasl")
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
            "The subject of the superuser's certificate.",
            example: "CN=admin,O=orders")
        ConfigurationKey(
            "initialTree.closeRoot", .boolean(\.security.initialTree.closesRoot),
            "Whether a new ensemble lets only `X509AuthenticationProvider.superUser` change `/` and create top-level nodes.",
            note: "Aviary's own key.")
        ConfigurationKey(
            "initialTree.subtrees", .optionalText(\.security.initialTree.subtreesText),
            "A new ensemble's top-level nodes, each private to one certificate: `PATH:SUBJECT`, semicolon-separated.",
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
            "Whether the server should `accept`, also `issue`, or `require` session passwords derived from `sessionSecret.file`.",
            example: "accept", note: "Aviary's own key.")
        ConfigurationKey(
            SessionSecretKeys.otherFileKey, .optionalText(\.security.sessionSecret.otherFile),
            "A second session secret, which is accepted while you [replace the first](tenants.md#replace-the-secret).",
            example: "/etc/aviary/session-secret-2", note: "Aviary's own key.")
        ConfigurationKey(
            "administrators", .family,
            "The [administrators](access.md) besides the superusers: `digest`, `sasl` or `x509` identities, semicolon-separated.",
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
