import AviaryCore
package import AviaryDigests
import AviaryWire

/// The keys about who a client is and what that allows.
package struct SecurityConfiguration: Sendable, Hashable {
    /// Whether clients may say who they are with the scheme `digest`.
    package var digestEnabled = true
    package var digestAlgorithm = DigestAlgorithm.sha1
    /// `user:hash` of the superuser, as the digest scheme makes it; nil: there is none.
    package var superDigest: Secret<String>?
    /// A JAAS file with the users of SASL DIGEST-MD5, or a keytab for Kerberos (`java.security.auth.login.config`).
    package var jaasFile: String?
    /// The section of the JAAS file (`sasl.serverconfig`).
    package var jaasSection = "Server"
    /// A file with the users of SASL DIGEST-MD5, `user:password` a line. Aviary's own key.
    package var saslUsersFile: String?
    /// SASL users who bypass all checks: `superUser`, and `superUser.` with anything after it.
    package var superUsers: [String] = []
    /// The password of the SASL user `super` (`SASLAuthenticationProvider.superPassword`).
    package var saslSuperPassword: Secret<String>?
    /// The name in a certificate, as Java writes it, that bypasses all checks.
    package var x509SuperUser: String?
    package var kerberos = KerberosKeys()
    package var initialTree = InitialTree()
    package var letAnySaslUserDoX: String?
    package var allowSaslFailedClients = false
    package var sessionRequireClientSASLAuth = false
    package var enforceAuthEnabled = false
    /// `enforce.auth.schemes`, a comma between two.
    package var enforceAuthSchemes: String?
    /// A comma between two.
    package var ensembleAuthName: String?
    /// What `authProvider.N` names and Aviary knows.
    package var providers: Set<Provider> = []

    package init() {}

    package enum Provider: String, Sendable, Hashable, CaseIterable {
        case sasl = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider"
        case ensemble = "org.apache.zookeeper.server.auth.EnsembleAuthenticationProvider"
        /// The last three are always there.
        case x509 = "org.apache.zookeeper.server.auth.X509AuthenticationProvider"
        case digest = "org.apache.zookeeper.server.auth.DigestAuthenticationProvider"
        case ip = "org.apache.zookeeper.server.auth.IPAuthenticationProvider"
    }

    /// Which schemes a client must have one of; empty: it need not say who it is.
    ///
    /// Source: AuthenticationHelper.initConfigurations, ZooKeeper 3.9.5.
    var requiredSchemes: [ByteString] {
        if sessionRequireClientSASLAuth { return ["sasl"] }
        return enforceAuthEnabled ? namedSchemes.map { ByteString($0) } : []
    }

    /// Why the required schemes cannot be used; nil: they can.
    ///
    /// Source: AuthenticationHelper.validateConfiguredProviders, ZooKeeper 3.9.5.
    var mistakeInRequiredSchemes: String? {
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
                return "enforce.auth.schemes names \(scheme), which is not there; "
                    + "the schemes are digest, ip, sasl and x509"
            }
        }
        return nil
    }

    /// Why nobody could log in as the superuser; nil: the hash may be one.
    var mistakeInSuperDigest: String? {
        guard let superDigest else { return nil }
        let hash = superDigest.exposed.split(separator: ":", maxSplits: 1).dropFirst().first ?? ""
        if Base64.decode(String(hash))?.count == digestAlgorithm.byteCount { return nil }
        return
            "has no \(digestAlgorithm.rawValue) hash, so nobody can log in with it; make one with: "
            + "printf super:PASSWORD | openssl dgst -\(digestAlgorithm.openSSLName) -binary | base64"
    }

    /// Nobody could do what is asked of everyone.
    var shutsEveryoneOut: Bool { requiredSchemes == ["sasl"] && !hasSASL }

    /// Whether a server without SASL would not be what is asked for.
    package var asksForSASL: Bool {
        providers.contains(.sasl) || requiredSchemes.contains("sasl") || jaasSection != "Server"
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

    /// Java also takes `SHA-1` and `SHA`, and does not mind the case.
    init?(javaName name: String) {
        let name = name.uppercased()
        if name == "SHA" || name == "SHA-1" {
            self = .sha1
        } else {
            self.init(rawValue: name)
        }
    }
}
