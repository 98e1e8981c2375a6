import AviaryTLS

/// TLS, and authentication between members.
extension ConfigurationKey {
    static let clientEncryption = encryption.filter { !$0.isForMembers }
    static let memberEncryption = encryption.filter(\.isForMembers) + memberSASL

    private static let encryption =
        ports
        + TLSSide.zooKeeper.flatMap { sharedKeys(of: $0) + storesByRole(of: $0) + checks(of: $0) }
        + oneSided

    private var isForMembers: Bool {
        name.hasPrefix(TLSSide.members.prefix) || name.hasPrefix("sslQuorum")
            || ["portUnification", "fips-mode"].contains(name)
    }

    static let metricsEncryption = sharedKeys(of: .metrics)

    private static func sharedKeys(of side: TLSSide) -> [ConfigurationKey] {
        stores(of: side) + handshake(of: side)
    }

    @KeyList private static var ports: [ConfigurationKey] {
        ConfigurationKey(
            "secureClientPort",
            .number(\.encryption.secureClientPort, in: Setting.port, of: "a port"),
            "The port for clients with TLS. It does not need `clientPort`.", default: "none",
            example: "2281")
        ConfigurationKey(
            "secureClientPortAddress", .optionalText(\.encryption.secureClientPortAddress),
            "The address or name that `secureClientPort` binds.", default: "all addresses",
            example: "10.0.0.5")
        ConfigurationKey(
            "client.portUnification", .optionalBoolean(\.encryption.statedClientPortUnification),
            "Whether `clientPort` also accepts TLS. If unset, it does so only on loopback and the addresses of `secureClientPort`.",
            default: "true with `secureClientPort`", example: "false",
            note: "Apache's default is false.")
        ConfigurationKey(
            "sslQuorum", .boolean(\.encryption.sslQuorum),
            "Whether members connect to each other with TLS.")
        ConfigurationKey(
            "portUnification", .boolean(\.encryption.portUnification),
            "Whether the quorum and election ports accept both TLS and plaintext, for a rolling migration."
        )
        ConfigurationKey(
            "ssl.quorum.allowUnlistedServers", .boolean(\.encryption.allowsUnlistedServers),
            "Whether servers without a `server.N` line may connect even if the members' CA is public or also signs clients' certificates. Needs `reconfigEnabled`.",
            note: "Aviary's own key.")
        ConfigurationKey(
            "plaintext", .optionalText(\.encryption.plaintext),
            "`accepted` silences the warning about unencrypted clients.", example: "accepted",
            note: "Aviary's own key.")
        ConfigurationKey(
            "netty.server.outstandingHandshake.limit",
            .number(
                \.encryption.outstandingHandshakeLimit, in: Setting.naturalOrMinusOne,
                of: "handshakes"),
            "How many clients may be in a TLS handshake on each port; more wait. Below 1: no limit.",
            example: "256")
        ConfigurationKey(
            "client.certReload", .none("changed files are always reloaded", unless: "true"),
            "Whether changed certificates are reloaded.", default: "false")
        ConfigurationKey(
            "sslQuorumReloadCertFiles",
            .none("changed files are always reloaded", unless: "true"),
            "Whether changed certificates are reloaded.", default: "false")
        ConfigurationKey(
            "fips-mode", .optionalText(\.encryption.fipsMode),
            "Whether DIGEST-MD5 between members, which FIPS does not allow, is refused.",
            default: "unset",
            example: "false", note: "Aviary's cryptography is not validated by FIPS.")
    }

    /// The key store and trust store settings, which are the same for each side.
    @KeyList private static func stores(of side: TLSSide) -> [ConfigurationKey] {
        let prefix = side.prefix
        ConfigurationKey(
            "\(prefix)keyStore.location", .optionalText(\.encryption[side].keyStore.location),
            "A file with this server's certificate and private key: PEM, JKS or PKCS #12.",
            example: "server.pem", note: "Relative to the working directory, or to `zoo.cfg`.")
        ConfigurationKey(
            "\(prefix)keyStore.keyLocation", .optionalText(\.encryption[side].keyStore.keyLocation),
            "A separate PEM file with the private key.",
            default: "NAME.key beside NAME.crt", example: "privkey.pem", note: "Aviary's own key.")
        ConfigurationKey(
            "\(prefix)keyStore.password", .secret(\.encryption[side].keyStore.password),
            "The store's password.", example: "secret")
        ConfigurationKey(
            "\(prefix)keyStore.passwordPath",
            .optionalText(\.encryption[side].keyStore.passwordPath),
            "A file with the password, which overrides `keyStore.password`.",
            example: "/etc/zookeeper/password")
        ConfigurationKey(
            "\(prefix)keyStore.type", .silent, "The store's format, detected automatically.")
        ConfigurationKey(
            "\(prefix)trustStore.location", .optionalText(\.encryption[side].trustStore.location),
            "A file of trusted CAs or certificates: PEM, DER, PKCS #7, "
                + "JKS or PKCS #12.",
            default: side == .members ? "the system's CAs" : "none", example: "ca.pem")
        ConfigurationKey(
            "\(prefix)trustStore.password", .secret(\.encryption[side].trustStore.password),
            "The store's password.", example: "secret")
        ConfigurationKey(
            "\(prefix)trustStore.passwordPath",
            .optionalText(\.encryption[side].trustStore.passwordPath),
            "A file with the password, which overrides `trustStore.password`.",
            example: "/etc/zookeeper/password")
        ConfigurationKey(
            "\(prefix)trustStore.type", .silent, "The store's format, detected automatically.")
    }

    /// The stores that take the place of the two above in one role.
    ///
    /// Source: X509Util, ZooKeeper 3.10.0.
    private static func storesByRole(of side: TLSSide) -> [ConfigurationKey] {
        let own = clientKeyStore(of: side)
        // A server never connects to a client port.
        let unused = own.map { ConfigurationKey($0.name, .silent, "Used only by clients.") }
        return serverTrustStore(of: side) + (side == .members ? own : unused)
    }

    @KeyList private static func serverTrustStore(of side: TLSSide) -> [ConfigurationKey] {
        let prefix = "\(side.prefix)server.trustStore."
        ConfigurationKey(
            "\(prefix)location", .optionalText(\.encryption[side].serverTrustStore.location),
            "The CAs that verify incoming connections.",
            default: "as `trustStore`", example: "callers-ca.pem")
        ConfigurationKey(
            "\(prefix)password", .secret(\.encryption[side].serverTrustStore.password),
            "The store's password.", example: "secret")
        ConfigurationKey(
            "\(prefix)passwordPath",
            .optionalText(\.encryption[side].serverTrustStore.passwordPath),
            "A file with the store's password.", example: "/etc/zookeeper/password")
        ConfigurationKey(
            "\(prefix)type", .silent, "The store's format, detected automatically.")
    }

    @KeyList private static func clientKeyStore(of side: TLSSide) -> [ConfigurationKey] {
        let prefix = "\(side.prefix)client.keyStore."
        ConfigurationKey(
            "\(prefix)location", .optionalText(\.encryption[side].clientKeyStore.location),
            "The certificate and private key for outgoing connections.",
            default: "as `keyStore`", example: "caller.pem")
        ConfigurationKey(
            "\(prefix)password", .secret(\.encryption[side].clientKeyStore.password),
            "The store's password.", example: "secret")
        ConfigurationKey(
            "\(prefix)passwordPath", .optionalText(\.encryption[side].clientKeyStore.passwordPath),
            "A file with the store's password.", example: "/etc/zookeeper/password")
        ConfigurationKey(
            "\(prefix)type", .silent, "The store's format, detected automatically.")
    }

    @KeyList private static func handshake(of side: TLSSide) -> [ConfigurationKey] {
        let prefix = side.prefix
        ConfigurationKey(
            "\(prefix)enabledProtocols", .optionalText(\.encryption[side].enabledProtocols),
            "The TLS versions, comma-separated.", default: "TLSv1.3,TLSv1.2", example: "TLSv1.3")
        ConfigurationKey(
            "\(prefix)protocol", .optionalText(\.encryption[side].protocolName),
            "The TLS version, if `enabledProtocols` is unset.", example: "TLSv1.3")
        ConfigurationKey(
            "\(prefix)ciphersuites", .optionalText(\.encryption[side].cipherSuites),
            "Cipher suites by Java's names, comma-separated.", default: "all that are safe",
            example: "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256")
        ConfigurationKey(
            "\(prefix)crlFile", .optionalText(\.encryption[side].crlFile),
            "A file with certificate revocation lists (CRLs), in PEM or DER.",
            example: "ca.crl.pem",
            note: "Aviary's own key.")
    }

    @KeyList private static func checks(of side: TLSSide) -> [ConfigurationKey] {
        let prefix = side.prefix
        ConfigurationKey(
            "\(prefix)clientAuth",
            .oneOf(
                \.encryption[side].clientAuth,
                TLSSettings.ClientCertificate.allCases.map(\.rawValue)),
            "Whether connecting peers `need` a certificate, may present one (`want`), or are not asked "
                + "(`none`).")
        ConfigurationKey(
            "\(prefix)crl", .refused(withoutFetching(side), unless: "false"),
            "Whether CRLs are fetched from a certificate's distribution points.", default: "false")
        ConfigurationKey(
            "\(prefix)ocsp", .refused(withoutFetching(side), unless: "false"),
            "Whether certificates are checked by OCSP.", default: "false")
        ConfigurationKey(
            "\(prefix)context.supplier.class",
            .refused(
                "names a Java class that decides who is let in, and Aviary runs no Java; leave it "
                    + "out, and set \(prefix)keyStore.location and \(prefix)trustStore.location"),
            "A Java class that makes the keys and certificates.", default: "none")
        ConfigurationKey(
            "\(prefix)authProvider",
            .refused(
                "names a Java class that decides who is let in; leave it out, or write x509",
                unless: "x509"),
            "The authentication provider for certificates.", default: "x509")
        ConfigurationKey(
            "\(prefix)sslProvider", .silent, "The Java library for TLS.")
    }

    /// Apache has these keys for both sides; here each takes effect on only one side.
    @KeyList private static var oneSided: [ConfigurationKey] {
        ConfigurationKey(
            "ssl.hostnameVerification", .none("it is a setting of clients", unless: "true"),
            "Whether a server's certificate must be for its host.", default: "true")
        ConfigurationKey(
            "ssl.quorum.hostnameVerification", .boolean(\.encryption.members.hostnameVerification),
            "Whether a member's certificate must match its host. An IP address needs an IP entry, not a DNS name."
        )
        ConfigurationKey(
            "ssl.clientHostnameVerification",
            .boolean(\.encryption.clients.clientHostnameVerification),
            "Whether a client's certificate must be for the address that it comes from.")
        ConfigurationKey(
            "ssl.quorum.clientHostnameVerification",
            .none("ssl.quorum.hostnameVerification applies to both directions", unless: "true"),
            "Whether a connecting member's certificate must be for its address.", default: "true")
        ConfigurationKey(
            "ssl.allowReverseDnsLookup", .boolean(\.encryption.clients.allowReverseDnsLookup),
            "Whether hostname verification may use a reverse DNS lookup.")
        ConfigurationKey(
            "ssl.quorum.allowReverseDnsLookup",
            .none(
                "a member's certificate must have the host of its server.N line", unless: "false"),
            "Whether hostname verification may use a reverse DNS lookup.", default: "false")
        ConfigurationKey(
            "ssl.handshakeDetectionTimeoutMillis",
            .none("clients have 10 s for their handshake", unless: "5000"),
            "The timeout for detecting a client's TLS handshake.", default: "5000")
        ConfigurationKey(
            "ssl.quorum.handshakeDetectionTimeoutMillis",
            .number(
                \.encryption.members.detectionTimeoutMilliseconds,
                in: Int(Int32.min)...Int(Int32.max), of: "milliseconds"),
            "The timeout for detecting a member's TLS handshake; below 1: 5000.")
    }

    private static func withoutFetching(_ side: TLSSide) -> String {
        "asks the server to call addresses that certificates name, which Aviary does not; leave it out, "
            + "and put the lists into a file: \(side.prefix)crlFile=ca.crl.pem"
    }

    @KeyList private static var memberSASL: [ConfigurationKey] {
        ConfigurationKey(
            "quorum.auth.enableSasl", .boolean(\.encryption.memberSASL.isEnabled),
            "Whether other members may authenticate to this one with SASL.")
        ConfigurationKey(
            "quorum.auth.learnerRequireSasl", .boolean(\.encryption.memberSASL.learnerRequires),
            "Whether this server authenticates when it connects to the others.")
        ConfigurationKey(
            "quorum.auth.serverRequireSasl", .boolean(\.encryption.memberSASL.serverRequires),
            "Whether members that do not authenticate are rejected.")
        ConfigurationKey(
            "quorum.auth.learner.saslLoginContext", .text(\.encryption.memberSASL.learnerSection),
            "The section of the JAAS file with this server's own `username` and `password`, or keytab."
        )
        ConfigurationKey(
            "quorum.auth.server.saslLoginContext", .text(\.encryption.memberSASL.serverSection),
            "The section of the JAAS file with the users that members may authenticate as, or the keytab."
        )
    }
}
