import AviaryCore
package import AviaryDigests
import AviaryText
package import AviaryWire

/// The authentication and authorization settings.
package struct SecurityConfiguration: Sendable, Hashable {
    /// Whether clients may authenticate with the `digest` scheme.
    package var digestEnabled = true
    package var digestAlgorithm = DigestAlgorithm.sha1
    /// The superuser's `user:hash` in the digest scheme's format; nil if there is none.
    package var superDigest: Secret<String>?
    /// A JAAS file with the users of SASL DIGEST-MD5, or a keytab for Kerberos (`java.security.auth.login.config`).
    package var jaasFile: String?
    /// The `-D` flags, for `${name}` in the JAAS file.
    package var javaProperties = Secret<[String: String]>([:])
    /// The section of the JAAS file (`sasl.serverconfig`).
    package var jaasSection = "Server"
    /// A file with the users of SASL DIGEST-MD5, one `user:password` per line. Aviary's own key.
    package var saslUsersFile: String?
    /// SASL users who bypass all checks: the values of `superUser` and of every key that starts
    /// with `superUser.`.
    package var superUsers: [String] = []
    /// The password of the SASL user `super` (`SASLAuthenticationProvider.superPassword`).
    package var saslSuperPassword: Secret<String>?
    /// The certificate subject, in Java's format, that bypasses all checks.
    package var x509SuperUser: String?
    package var kerberos = KerberosKeys()
    package var initialTree = InitialTree()
    /// `acl.inherit`, which becomes `ServerSettings.aclInheritance`.
    var aclInheritText: String?
    package var sessionSecret = SessionSecretKeys()
    package var letAnySaslUserDoX: String?
    package var allowSaslFailedClients = false
    package var sessionRequireClientSASLAuth = false
    package var enforceAuthEnabled = false
    /// `enforce.auth.schemes`, comma-separated.
    package var enforceAuthSchemes: String?
    /// The accepted ensemble names, comma-separated.
    package var ensembleAuthName: String?
    /// The supported providers named by `authProvider.N`.
    package var providers: Set<Provider> = []

    package init() {}

    package enum Provider: String, Sendable, Hashable, CaseIterable {
        case sasl = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider"
        case ensemble = "org.apache.zookeeper.server.auth.EnsembleAuthenticationProvider"
        /// This provider and the next two are built in.
        case x509 = "org.apache.zookeeper.server.auth.X509AuthenticationProvider"
        case digest = "org.apache.zookeeper.server.auth.DigestAuthenticationProvider"
        case ip = "org.apache.zookeeper.server.auth.IPAuthenticationProvider"
    }

    /// A client must authenticate with one of these schemes; empty if authentication is optional.
    ///
    /// Source: AuthenticationHelper.initConfigurations, ZooKeeper 3.9.5.
    package var requiredSchemes: [ByteString] {
        if sessionRequireClientSASLAuth { return ["sasl"] }
        return enforceAuthEnabled ? namedSchemes.map { ByteString($0) } : []
    }

    /// The configuration error in the required schemes; nil if they are usable.
    ///
    /// Source: AuthenticationHelper.validateConfiguredProviders, ZooKeeper 3.9.5.
    var requiredSchemesProblem: String? {
        if sessionRequireClientSASLAuth {
            if hasSASL || providers.contains(.sasl) { return nil }
            return "sessionRequireClientSASLAuth=true, and there are no users; \(Self.saslAdvice)"
        }
        if !enforceAuthEnabled { return nil }
        if namedSchemes.isEmpty {
            return "enforce.auth.enabled=true, and no scheme is named; write one as in "
                + "enforce.auth.schemes=sasl"
        }
        for scheme in namedSchemes {
            switch scheme {
            case "ip", "x509": continue
            case "digest" where digestEnabled: continue
            case "sasl":
                if !hasSASL && !providers.contains(.sasl) {
                    return "enforce.auth.schemes names sasl; \(Self.saslAdvice)"
                }
            default:
                return "enforce.auth.schemes names \(scheme), which is not available; "
                    + "the schemes are digest, ip, sasl and x509"
            }
        }
        return nil
    }

    /// Whether some login bypasses all ACLs.
    package var hasSuperuser: Bool {
        superDigest != nil || x509SuperUser != nil || saslSuperPassword != nil
            || !superUsers.isEmpty
    }

    /// A warning if `superDigest` is malformed, so that nobody could log in as the superuser;
    /// otherwise nil.
    var superDigestProblem: String? {
        superDigest.flatMap { problem(ofDigest: $0.exposed, user: "super") }
    }

    /// Why no password matches `user:hash`; nil if one can.
    ///
    /// - Parameter user: the name to use in the advice.
    func problem(ofDigest id: String, user: String = "USER") -> String? {
        let hash = id.split(separator: ":", maxSplits: 1).dropFirst().first ?? ""
        if Base64.decode(String(hash))?.count == digestAlgorithm.byteCount { return nil }
        return
            "has no \(digestAlgorithm.rawValue) hash, so nobody can log in with it; write \(user):HASH, and make one with: "
            + "printf \(user):PASSWORD | openssl dgst -\(digestAlgorithm.openSSLName) -binary | base64"
    }

    /// Whether SASL is required but has no users, so that no client could authenticate.
    var shutsEveryoneOut: Bool { requiredSchemes == ["sasl"] && !hasSASL }

    /// Whether the JAAS file must have the server's section: SASL is required, or the section was named.
    package var needsJAASSection: Bool {
        requiredSchemes.contains("sasl") || jaasSection != "Server"
    }

    var hasSASL: Bool { jaasFile != nil || saslUsersFile != nil }

    static let saslAdvice =
        "name the users' file with java.security.auth.login.config or sasl.usersFile"

    private var namedSchemes: [String] {
        (enforceAuthSchemes ?? "").split(separator: ",")
            .map { String($0.filter { !$0.isWhitespace }) }.filter { !$0.isEmpty }
    }
}

/// `DigestAuthenticationProvider.digestAlg`, by Java's names.
package enum DigestAlgorithm: String, Sendable, Hashable, CaseIterable {
    case md5 = "MD5"
    case sha1 = "SHA1"
    case sha256 = "SHA-256"
    case sha384 = "SHA-384"
    case sha512 = "SHA-512"
    case sha3With256 = "SHA3-256"
    case sha3With384 = "SHA3-384"
    case sha3With512 = "SHA3-512"

    /// The length of a hash.
    var byteCount: Int { hash([]).count }

    var openSSLName: String { rawValue.lowercased().replacing("sha-", with: "sha") }

    /// Java also accepts `SHA-1` and `SHA`, and ignores case.
    init?(javaName name: String) {
        let name = name.uppercased()
        if name == "SHA" || name == "SHA-1" {
            self = .sha1
        } else {
            self.init(rawValue: name)
        }
    }
}
